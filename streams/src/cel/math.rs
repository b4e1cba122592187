//! Decimal arithmetic and the `math` functions.

use super::builtins::{Args, arg, int, list, type_error};
use super::logical;
use super::op::{Arithmetic, EvalError, Result, mismatch, negate, order};
use super::pattern::Pattern;
use crate::Value;
use crate::value::decimal::MAX_DIGITS;
use crate::value::{Decimal, Logical, SmallDecimal};
use bigdecimal::RoundingMode;
use protocol::TextKind;
use std::cmp::Ordering;

pub(super) fn to_decimal(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let value = &*arg(args, 0)?.as_number();
    let small = value
        .as_text()
        .map_or_else(|| SmallDecimal::of(value), |text| SmallDecimal::parse(text.as_bytes()));
    if let Some(small) = small {
        return Ok(small.into_value());
    }
    let decimal =
        value.as_text().map_or_else(|| Decimal::of(value), |text| Decimal::parse(text.trim()));
    decimal.map(Decimal::into_value).ok_or_else(|| {
        EvalError::new(format!(
            "decimal({value}) is not possible: write it as in '-1234.50', using replace() if needed"
        ))
    })
}

/// Computes with both operands converted to decimals.
pub(super) fn decimal_arithmetic(operator: Arithmetic, a: &Value, b: &Value) -> Result<Value> {
    let small = SmallDecimal::of(a).zip(SmallDecimal::of(b)).and_then(|(a, b)| match operator {
        Arithmetic::Add => a.checked_add(b),
        Arithmetic::Subtract => a.checked_sub(b),
        Arithmetic::Multiply => a.checked_mul(b),
        Arithmetic::Divide | Arithmetic::Modulo => None,
    });
    if let Some(small) = small {
        return Ok(small.into_value());
    }
    let symbol = operator.symbol();
    let (a, b) = Decimal::of(a).zip(Decimal::of(b)).ok_or_else(|| mismatch(symbol, a, b))?;
    let result = match operator {
        Arithmetic::Add => a.checked_add(&b),
        Arithmetic::Subtract => a.checked_add(&b.negated()),
        Arithmetic::Multiply => a.checked_mul(&b),
        Arithmetic::Divide | Arithmetic::Modulo if b.is_zero() => {
            return Err(EvalError::arithmetic(format!("{a} {symbol} 0: division by zero")));
        }
        Arithmetic::Divide => a.checked_div(&b),
        Arithmetic::Modulo => a.checked_rem(&b),
    };
    result.map(Decimal::into_value).ok_or_else(|| {
        EvalError::arithmetic(format!(
            "a decimal exceeds {MAX_DIGITS} digits: use math.round(x, places)"
        ))
    })
}

/// Rounds the digits with which a number is written, so 2.675 is a tie. Preserves the type.
pub(super) fn round(args: Args<'_, '_>, mode: RoundingMode) -> Result<Value> {
    let value = &*arg(args, 0)?.as_number();
    let places = if args.len() > 1 { int(args, 1)? } else { 0 };
    if !value.is_decimal() && !double(args, 0)?.is_finite() {
        return Ok(value.clone());
    }
    let small = SmallDecimal::of(value).and_then(|exact| exact.round(places, mode));
    match (value, small, small.and_then(SmallDecimal::to_f64)) {
        (_, Some(rounded), _) if value.is_decimal() => return Ok(rounded.into_value()),
        (Value::Double(_) | Value::String(_), _, Some(rounded)) => return Ok(rounded.into()),
        _ => {}
    }
    let rounded = Decimal::of(value).and_then(|exact| exact.round(places, mode));
    let rounded = rounded.and_then(|rounded| match value {
        Value::Int(_) => rounded.to_i64().map(Value::Int),
        _ if value.is_decimal() => Some(rounded.into_value()),
        _ => rounded.into_value().to_f64().map(Value::Double),
    });
    rounded.ok_or_else(|| {
        EvalError::arithmetic(format!("{value} rounded to {places} places is out of range"))
    })
}

fn double(args: Args<'_, '_>, i: usize) -> Result<f64> {
    let value = arg(args, i)?;
    value.to_f64().ok_or_else(|| type_error("this function wants a number and", value))
}

pub(super) fn unary<T: Into<Value>>(args: Args<'_, '_>, f: fn(f64) -> T) -> Result<Value> {
    Ok(f(double(args, 0)?).into())
}

pub(super) fn binary(args: Args<'_, '_>, f: fn(f64, f64) -> f64) -> Result<Value> {
    Ok(f(double(args, 0)?, double(args, 1)?).into())
}

pub(super) fn abs(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let value = arg(args, 0)?;
    if double(args, 0)?.is_sign_negative() { negate(value) } else { Ok(computed(value)) }
}

/// Converts a decimal of a schema, so that it is written as a number like other results.
fn computed(value: &Value) -> Value {
    if value.is_decimal() { value.as_number().into_owned() } else { value.clone() }
}

pub(super) fn sign(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    let value = &*arg(args, 0)?.as_number();
    match (value, order(value, &Value::Int(0)).map(|order| order as i64)) {
        (_, None) => unary(args, f64::signum),
        (Value::Int(_), Some(sign)) => Ok(Value::Int(sign)),
        (_, Some(sign)) if value.is_decimal() => {
            decimal_arithmetic(Arithmetic::Add, &sign.into(), &0.into())
        }
        (_, Some(sign)) => Ok(Value::Double(sign as f64)),
    }
}

pub(super) fn least(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    extreme(args, Ordering::Less)
}

pub(super) fn greatest(args: Args<'_, '_>, _: Option<&Pattern>) -> Result<Value> {
    extreme(args, Ordering::Greater)
}

/// Picks from the arguments, or from one list. The first of equal values wins.
fn extreme<'a>(args: Args<'a, '_>, expected: Ordering) -> Result<Value> {
    let pick = |best: &'a Value, next: &'a Value| -> Result<&'a Value> {
        let order = logical::order(next, best).ok_or_else(|| mismatch("<", best, next))?;
        Ok(if order == expected { next } else { best })
    };
    if let [a, b] = args {
        let is_number = |side: &Value| match side {
            Value::String(text) => text.kind() == TextKind::Number && Logical::of(side).is_none(),
            other => matches!(other, Value::Int(_) | Value::Double(_)),
        };
        let best = pick(a, b)?;
        return Ok(if is_number(a) || is_number(b) {
            computed(&best.unwrapped())
        } else {
            best.clone()
        });
    }
    if let [only] = args
        && only.to_f64().is_some()
    {
        return Ok((*only).clone());
    }
    let empty = || EvalError::new("an empty list has no least or greatest element");
    let (first, rest) = list(args, 0)?.split_first().ok_or_else(empty)?;
    rest.iter().try_fold(first, pick).cloned()
}
