//! Numbers as other numbers and from text, as Java converts them. Each function gives `None` for a type that is no number or boolean.

use connect_api::{Type, Value};

/// A narrower integer keeps the lowest bits.
pub(crate) fn from_long(number: i64, to: Type) -> Option<Value> {
    Some(match to {
        Type::Int8 => Value::Int8(number as i8),
        Type::Int16 => Value::Int16(number as i16),
        Type::Int32 => Value::Int32(number as i32),
        Type::Int64 => Value::Int64(number),
        Type::Float32 => Value::Float32(number as f32),
        Type::Float64 => Value::Float64(number as f64),
        Type::Boolean => Value::Boolean(number != 0),
        _ => return None,
    })
}

/// The fraction is cut off, and what is too large becomes the largest int or long.
pub(crate) fn from_float(number: f64, to: Type) -> Option<Value> {
    match to {
        Type::Float32 => Some(Value::Float32(number as f32)),
        Type::Float64 => Some(Value::Float64(number)),
        Type::Int64 | Type::Boolean => from_long(number as i64, to),
        _ => from_long((number as i32).into(), to),
    }
}

/// From a decimal number such as `-12.34`. An integer keeps the lowest bits of what stands before the point.
pub(crate) fn from_decimal(text: &str, to: Type) -> Option<Value> {
    if matches!(to, Type::Float32 | Type::Float64) {
        return parse(text, to);
    }
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let mut digits = whole.bytes().chain(fraction.bytes()).peekable();
    if digits.peek().is_none() || !digits.all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let append =
        |number: i64, digit: u8| number.wrapping_mul(10).wrapping_add((digit - b'0').into());
    let number = whole.bytes().fold(0, append);
    from_long(if text.starts_with('-') { number.wrapping_neg() } else { number }, to)
}

/// `Integer.parseInt` and its kin; `None` also for a text that is no number of this type.
pub(crate) fn parse(text: &str, to: Type) -> Option<Value> {
    match to {
        Type::Int8 => text.parse().ok().map(Value::Int8),
        Type::Int16 => text.parse().ok().map(Value::Int16),
        Type::Int32 => text.parse().ok().map(Value::Int32),
        Type::Int64 => text.parse().ok().map(Value::Int64),
        Type::Float32 => float(text)?.parse().ok().map(Value::Float32),
        Type::Float64 => float(text)?.parse().ok().map(Value::Float64),
        Type::Boolean => Some(Value::Boolean(text.eq_ignore_ascii_case("true"))),
        _ => None,
    }
}

/// A float of Java's as Rust reads it: without spaces around it and the letter of its type, and no `inf` or `nan`.
fn float(text: &str) -> Option<&str> {
    let text = text.trim_matches(|c| c <= ' ');
    match text.strip_prefix(['-', '+']).unwrap_or(text) {
        "NaN" | "Infinity" => Some(text),
        number if number.starts_with(|c: char| c.is_ascii_digit() || c == '.') => {
            Some(text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text))
        }
        _ => None,
    }
}
