//! Numbers that are kept as text, because neither `Int` nor `Double` would preserve them.
//!
//! [`Value`] is exhaustive, so they are strings of the kind [`TextKind::Number`]. The text is always
//! a valid JSON number.

use super::decimal::{self, Decimal};
use super::{Logical, SmallDecimal, Temporal, Value, integer};
use protocol::TextKind;
use std::cmp::Ordering;

#[derive(Clone, Copy, Debug)]
pub(crate) enum NumberText<'a> {
    /// An integer beyond 64 bits, or one with a logical type.
    Integer(&'a str),
    /// A double in the notation of its input, such as `12.50` or `1E3`.
    Double(&'a str),
    /// The digits of a [`Decimal`].
    Decimal(&'a str),
}

impl<'a> NumberText<'a> {
    #[inline]
    pub(crate) fn of(value: &'a Value) -> Option<NumberText<'a>> {
        let text = match value {
            Value::String(text) if text.kind() == TextKind::Number => text.as_str(),
            _ => return None,
        };
        let text = match Logical::of(value) {
            Some(logical) if logical.is_decimal() => {
                return Some(NumberText::Decimal(logical.digits()));
            }
            Some(logical) => logical.digits(),
            None => text,
        };
        Some(match text.strip_suffix(decimal::SUFFIX) {
            Some(digits) => NumberText::Decimal(digits),
            None if integer::is_integer(text) => NumberText::Integer(text),
            None => NumberText::Double(text),
        })
    }

    /// Returns the text for output.
    pub(crate) fn as_str(self) -> &'a str {
        let (NumberText::Integer(text) | NumberText::Double(text) | NumberText::Decimal(text)) =
            self;
        text
    }
}

/// Compares two numbers of any type. Returns `None` for other values and NaN.
pub(crate) fn order(a: &Value, b: &Value) -> Option<Ordering> {
    if let Some((a, b)) = Temporal::of(a).zip(Temporal::of(b)).filter(|(a, b)| a.kind == b.kind) {
        return Some(a.nanos.cmp(&b.nanos));
    }
    if a.is_decimal() || b.is_decimal() {
        let small = SmallDecimal::of(a).and_then(|a| a.order(SmallDecimal::of(b)?));
        if let Some(order) = small.or_else(|| Some(Decimal::of(a)?.cmp(&Decimal::of(b)?))) {
            return Some(order);
        }
    }
    match (&*a.canonical(), &*b.canonical()) {
        (Value::Int(a), Value::Int(b)) => Some(a.cmp(b)),
        (Value::String(a), b) if a.kind() == TextKind::Number => integer::order(a, b),
        (a, Value::String(b)) if b.kind() == TextKind::Number => {
            integer::order(b, a).map(Ordering::reverse)
        }
        (a, b) => a.to_f64()?.partial_cmp(&b.to_f64()?),
    }
}
