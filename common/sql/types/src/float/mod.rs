//! The types `real` and `double precision`: their order, their text and their errors.

mod shortest;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::iter;
use std::str::FromStr;

pub(crate) use self::shortest::Scientific;
use self::shortest::Width;
use crate::{Error, Result, SqlState, Type};

/// A number whose first digit has a smaller power of ten is written with an exponent.
const MIN_PLAIN_EXPONENT: i32 = -4;

/// Compares by value, so the two zeros are equal. NaN equals NaN, and is greater than `Infinity`.
#[inline]
pub fn sql_cmp(left: f64, right: f64) -> Ordering {
    left.partial_cmp(&right).unwrap_or_else(|| left.is_nan().cmp(&right.is_nan()))
}

/// Returns the bits of a number, which are the same for every NaN.
#[inline]
pub fn bits(value: f64) -> u64 {
    const QUIET_NAN: u64 = 0x7ff8_0000_0000_0000;
    if value.is_nan() { QUIET_NAN } else { value.to_bits() }
}

/// Parses a `real`, and rejects a number that overflows or underflows.
pub fn parse4(text: &str) -> Result<f32> {
    parse(text, &Type::Float4)
}

/// Parses a `double precision`, and rejects a number that overflows or underflows.
pub fn parse8(text: &str) -> Result<f64> {
    parse(text, &Type::Float8)
}

fn parse<F: FromStr + Into<f64> + Copy>(text: &str, ty: &Type) -> Result<F> {
    let trimmed = text.trim_matches(is_space);
    if let Ok(value) = trimmed.parse::<F>() {
        check_range(trimmed, value.into(), ty)?;
        return Ok(value);
    }
    // PostgreSQL reports a number that is out of range before the characters that follow it.
    let prefix = number_prefix(trimmed);
    if let Ok(value) = prefix.parse::<F>() {
        check_range(prefix, value.into(), ty)?;
    }
    Err(invalid_syntax(trimmed, ty).with_value(text))
}

/// Returns the sign, the digits and the exponent with which `text` starts.
fn number_prefix(text: &str) -> &str {
    fn skip_digits(text: &str) -> &str {
        text.trim_start_matches(|c: char| c.is_ascii_digit())
    }
    fn skip_sign(text: &str) -> &str {
        text.strip_prefix(['+', '-']).unwrap_or(text)
    }
    let mut rest = skip_digits(skip_sign(text));
    rest = rest.strip_prefix('.').map_or(rest, skip_digits);
    if let Some(exponent) = rest.strip_prefix(['e', 'E']).map(skip_sign)
        && exponent.starts_with(|c: char| c.is_ascii_digit())
    {
        rest = skip_digits(exponent);
    }
    &text[..text.len() - rest.len()]
}

/// Rejects an infinity or a zero that is the result of rounding `text`.
fn check_range(text: &str, value: f64, ty: &Type) -> Result<()> {
    if value != 0.0 && !value.is_infinite() {
        return Ok(());
    }
    let mut mantissa = text.bytes().take_while(|byte| !byte.eq_ignore_ascii_case(&b'e'));
    if mantissa.any(|byte| matches!(byte, b'1'..=b'9')) {
        let message = format!("value is out of range for type {ty}");
        return Err(Error::new(SqlState::NumericValueOutOfRange, message).with_value(text));
    }
    Ok(())
}

fn invalid_syntax(text: &str, ty: &Type) -> Error {
    // PostgreSQL accepts these forms only where the C library does.
    match text.strip_prefix(['+', '-']).unwrap_or(text).as_bytes() {
        [b'0', b'x' | b'X', digit, ..] if digit.is_ascii_hexdigit() => {
            Error::unsupported("a hexadecimal floating-point number", "write it in decimal")
        }
        [b'n' | b'N', b'a' | b'A', b'n' | b'N', b'(', .., b')'] => {
            Error::unsupported("NaN with a payload", "write NaN")
        }
        _ => {
            let message = format!("invalid input syntax for type {ty}");
            Error::new(SqlState::InvalidTextRepresentation, message)
        }
    }
}

/// Returns whether a character is white space that may surround a number.
pub(crate) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t'..='\r')
}

/// Appends the shortest text that identifies a `real`.
pub fn write4(value: f32, out: &mut String) {
    write(value.into(), Width::Single, out);
}

/// Appends the shortest text that identifies a `double precision`.
pub fn write8(value: f64, out: &mut String) {
    write(value, Width::Double, out);
}

fn write(value: f64, width: Width, out: &mut String) {
    if value.is_nan() {
        return out.push_str("NaN");
    }
    if value.is_sign_negative() {
        out.push('-');
    }
    if value.is_infinite() {
        return out.push_str("Infinity");
    }
    let number = Scientific::shortest(value.abs(), width);
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(number.digits);
    let exponent = number.exponent + digits.len() as i32 - 1;
    if !(MIN_PLAIN_EXPONENT..width.decimal_digits()).contains(&exponent) {
        write_with_point(digits, 1, out);
        out.push_str(if exponent < 0 { "e-" } else { "e+" });
        if exponent.abs() < 10 {
            out.push('0');
        }
        out.push_str(buffer.format(exponent.abs()));
    } else if exponent < 0 {
        out.push_str("0.");
        out.extend(iter::repeat_n('0', (-exponent - 1) as usize));
        out.push_str(digits);
    } else {
        write_with_point(digits, exponent as usize + 1, out);
    }
}

/// Appends `digits` with `integer_digits` of them before the point, padded with zeros.
fn write_with_point(digits: &str, integer_digits: usize, out: &mut String) {
    let (integer, fraction) = digits.split_at(integer_digits.min(digits.len()));
    out.push_str(integer);
    out.extend(iter::repeat_n('0', integer_digits - integer.len()));
    if !fraction.is_empty() {
        out.push('.');
        out.push_str(fraction);
    }
}

/// Reports an infinite result of finite operands.
pub fn overflow() -> Error {
    Error::new(SqlState::NumericValueOutOfRange, "value out of range: overflow")
}

/// Reports a result that is zero only because of rounding.
pub fn underflow() -> Error {
    Error::new(SqlState::NumericValueOutOfRange, "value out of range: underflow")
}

/// Rejects the arguments for which a square root is undefined.
pub fn check_square_root(is_negative: bool) -> Result<()> {
    if is_negative {
        let message = "cannot take square root of a negative number";
        return Err(Error::new(SqlState::InvalidArgumentForPowerFunction, message));
    }
    Ok(())
}

/// Rejects the arguments for which a logarithm is undefined.
pub fn check_logarithm(is_negative: bool, is_zero: bool) -> Result<()> {
    let message = if is_negative {
        "cannot take logarithm of a negative number"
    } else if is_zero {
        "cannot take logarithm of zero"
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::InvalidArgumentForLogarithm, message))
}

/// Rejects the arguments for which a power is undefined.
pub fn check_power(is_zero_to_negative: bool, is_negative_to_fraction: bool) -> Result<()> {
    let message = if is_zero_to_negative {
        "zero raised to a negative power is undefined"
    } else if is_negative_to_fraction {
        "a negative number raised to a non-integer power yields a complex result"
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::InvalidArgumentForPowerFunction, message))
}

/// Returns `(m, e)` such that the magnitude of a finite number is `m * 2^e`.
pub fn decompose(value: f64) -> (u64, i32) {
    Width::Double.decompose(value)
}
