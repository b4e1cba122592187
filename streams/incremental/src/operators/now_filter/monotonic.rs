//! Recognizes expressions of the clock that never decrease.

use sql_expr::{Expr, ExprKind};
use sql_types::{Datum, Type};

/// Returns whether `expr` is known not to decrease as time passes. In other zones than UTC, local
/// time can go back, but the local date does not.
pub(super) fn is_monotonic(expr: &Expr, is_utc: bool) -> bool {
    let operand: &Expr = match &expr.kind {
        ExprKind::Cast { value, .. } if keeps_order(value, &expr.ty, is_utc) => value,
        ExprKind::Call { function, args } => match (function.name, &args[..]) {
            ("now" | "transaction_timestamp" | "statement_timestamp" | "current_date", []) => {
                return true;
            }
            ("localtimestamp", []) => return is_utc,
            ("+" | "-", [value, shift]) | ("+", [shift, value])
                if is_shift(value, shift, is_utc) =>
            {
                value
            }
            ("*" | "/", [value, factor]) | ("*", [factor, value])
                if is_number(&value.ty) && is_positive(factor) =>
            {
                value
            }
            ("floor" | "ceil" | "ceiling" | "round" | "trunc", [value]) => value,
            ("date_trunc", [unit, time]) if is_constant(unit) => time,
            ("date_bin", [step, time, origin]) if is_constant(step) && is_constant(origin) => time,
            ("extract" | "date_part", [unit, time]) if is_one_of(unit, &["epoch", "year"]) => time,
            ("timezone", [zone, time]) if is_one_of(zone, &["utc"]) => time,
            _ => return false,
        },
        _ => return false,
    };
    // A time of day wraps around, and the fields of an interval do not follow its length.
    !matches!(operand.ty, Type::Time | Type::Interval) && is_monotonic(operand, is_utc)
}

fn keeps_order(value: &Expr, to: &Type, is_utc: bool) -> bool {
    match to {
        Type::Date => true,
        Type::Timestamp | Type::TimestampTz => is_utc || value.ty == *to || is_midnight(value),
        _ => is_number(&value.ty) && is_number(to),
    }
}

/// Adding a month maps the last days of January to one day, and so reorders their times. Adding a
/// day does the same where clocks change.
fn is_shift(value: &Expr, shift: &Expr, is_utc: bool) -> bool {
    match shift.as_literal() {
        Some(Datum::Interval(shift)) => {
            let has_fixed_days = is_utc || value.ty != Type::TimestampTz;
            is_midnight(value) || (shift.months == 0 && (shift.days == 0 || has_fixed_days))
        }
        _ => is_constant(shift),
    }
}

/// Returns whether every value of `expr` is the start of a local day.
fn is_midnight(expr: &Expr) -> bool {
    match &expr.kind {
        _ if expr.ty == Type::Date => true,
        ExprKind::Cast { value, .. } => is_midnight(value),
        ExprKind::Call { function, args } => match (function.name, &args[..]) {
            ("date_trunc", [unit, _]) => {
                is_one_of(unit, &["day", "week", "month", "quarter", "year"])
            }
            ("+" | "-", [time, shift]) => {
                matches!(shift.as_literal(), Some(Datum::Interval(shift)) if shift.micros == 0)
                    && is_midnight(time)
            }
            _ => false,
        },
        _ => false,
    }
}

fn is_number(ty: &Type) -> bool {
    matches!(ty, Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4 | Type::Float8 | Type::Numeric)
}

fn is_constant(expr: &Expr) -> bool {
    expr.as_literal().is_some_and(|value| !value.is_null())
}

fn is_positive(expr: &Expr) -> bool {
    match expr.as_literal() {
        Some(Datum::Numeric(value)) => {
            value.is_finite() && !value.is_zero() && !value.is_negative()
        }
        Some(Datum::Float8(value)) => value.is_finite() && *value > 0.0,
        Some(value) => value.as_integer().is_ok_and(|value| value > 0),
        None => false,
    }
}

fn is_one_of(expr: &Expr, words: &[&str]) -> bool {
    matches!(expr.as_literal(), Some(Datum::Text(text))
        if words.iter().any(|word| text.eq_ignore_ascii_case(word)))
}
