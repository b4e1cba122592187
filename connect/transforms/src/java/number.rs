//! Java-compatible number conversion and parsing. Each function returns `None` unless the target is
//! numeric or boolean.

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

/// Truncates the fraction and saturates at the int or long range.
pub(crate) fn from_float(number: f64, to: Type) -> Option<Value> {
    match to {
        Type::Float32 => Some(Value::Float32(number as f32)),
        Type::Float64 => Some(Value::Float64(number)),
        Type::Int64 | Type::Boolean => from_long(number as i64, to),
        _ => from_long((number as i32).into(), to),
    }
}

/// Converts a decimal such as `-12.34`. Integers keep the low bits of the integer part.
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

/// Parses like `Integer.parseInt` and its equivalents. Returns `None` for invalid text.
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

/// Prepares a Java float for Rust's parser: strips whitespace and the type suffix, and rejects
/// `inf` and `nan`.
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
