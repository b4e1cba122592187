//! Conversions from and to text, integers and floats.

use std::fmt;

use num_bigint::{BigInt, Sign};

use super::{MAX_INTEGER_DIGITS, MAX_SCALE, Numeric, Repr, overflow, small_power_of_ten};
use crate::float::{self, Scientific, is_space};
use crate::{Error, Result, SqlState};

/// An exponent of this magnitude is an overflow even if the digits are zero.
const MAX_EXPONENT: u64 = i32::MAX as u64 / 2;

impl Numeric {
    /// Parses PostgreSQL's input format, such as `-1.50`, `2e-3`, `NaN` or `Infinity`.
    pub fn parse(text: &str) -> Result<Self> {
        let trimmed = text.trim_matches(is_space);
        let (is_negative, unsigned) = split_sign(trimmed);
        let (integer, rest) = split_digits(unsigned);
        let (fraction, rest) = rest.strip_prefix('.').map_or(("", rest), split_digits);
        if integer.is_empty() && fraction.is_empty() {
            return Self::parse_special(trimmed).ok_or_else(|| invalid_syntax(text));
        }
        let (exponent, rest) = split_exponent(rest).ok_or_else(|| invalid_syntax(text))?;
        if exponent.unsigned_abs() >= MAX_EXPONENT {
            return Err(overflow());
        }
        if !rest.is_empty() {
            return Err(invalid_syntax(text));
        }
        Self::from_digits(is_negative, integer, fraction, exponent)
    }

    fn parse_special(text: &str) -> Option<Self> {
        if text.eq_ignore_ascii_case("nan") {
            return Some(Self::NAN);
        }
        let (is_negative, name) = split_sign(text);
        let is_infinity = name.eq_ignore_ascii_case("inf") || name.eq_ignore_ascii_case("infinity");
        is_infinity.then(|| Self::infinity(is_negative))
    }

    fn from_digits(
        is_negative: bool,
        integer: &str,
        fraction: &str,
        exponent: i64,
    ) -> Result<Self> {
        let scale = fraction.len() as i64 - exponent;
        if scale > i64::from(MAX_SCALE) {
            return Err(overflow());
        }
        let digits = integer.bytes().chain(fraction.bytes()).map(|digit| digit - b'0');
        let small = digits
            .clone()
            .try_fold(0_i64, |sum, digit| sum.checked_mul(10)?.checked_add(digit.into()));
        if let Some(small) = small {
            return Self::from_small(if is_negative { -small } else { small }, scale as i32);
        }
        // The limit is checked first, because the conversion takes quadratic time.
        let digits: Vec<u8> = digits.skip_while(|&digit| digit == 0).collect();
        if digits.len() as i64 - scale > i64::from(MAX_INTEGER_DIGITS) {
            return Err(overflow());
        }
        let sign = if is_negative { Sign::Minus } else { Sign::Plus };
        let coefficient = BigInt::from_radix_be(sign, &digits, 10).ok_or_else(overflow)?;
        Self::from_parts(coefficient, scale as i32)
    }

    /// Returns `coefficient / 10^scale`, for a scale of at most [`MAX_SCALE`].
    fn from_small(coefficient: i64, scale: i32) -> Result<Self> {
        if let Ok(scale) = u16::try_from(scale) {
            return Ok(Self::from_scaled(coefficient, scale));
        }
        match u16::try_from(-scale).ok().and_then(small_power_of_ten) {
            Some(factor) => Ok(Self::from_i128(i128::from(coefficient) * i128::from(factor))),
            None => Self::from_parts(coefficient.into(), scale),
        }
    }

    /// Converts a double, rounded to 15 significant digits.
    pub fn from_f64(value: f64) -> Self {
        Self::from_float(value, f64::DIGITS)
    }

    /// Converts a `real`, rounded to 6 significant digits.
    pub fn from_f32(value: f32) -> Self {
        Self::from_float(value.into(), f32::DIGITS)
    }

    fn from_float(value: f64, digits: u32) -> Self {
        if value.is_nan() {
            return Self::NAN;
        }
        if value.is_infinite() {
            return Self::infinity(value < 0.0);
        }
        let rounded = Scientific::rounded(value, digits);
        let magnitude = rounded.digits as i64;
        let coefficient = if value < 0.0 { -magnitude } else { magnitude };
        // Every finite float is within the limits of the type.
        Self::from_small(coefficient, -rounded.exponent).unwrap_or(Self::NAN)
    }

    /// Returns the nearest double, or fails if that overflows or underflows.
    pub fn to_f64(&self) -> Result<f64> {
        // The division of two exact doubles is correctly rounded.
        if let Some((coefficient, scale)) = self.to_scaled()
            && coefficient.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS
            && let Some(divisor) = small_power_of_ten(scale)
        {
            return Ok(coefficient as f64 / divisor as f64);
        }
        float::parse8(&self.to_string())
    }

    /// Returns the nearest `real`, or fails if that overflows or underflows.
    pub fn to_f32(&self) -> Result<f32> {
        if let Some((coefficient, scale @ ..=10)) = self.to_scaled()
            && coefficient.unsigned_abs() <= 1 << f32::MANTISSA_DIGITS
        {
            return Ok(coefficient as f32 / 10_i64.pow(scale.into()) as f32);
        }
        float::parse4(&self.to_string())
    }

    /// Rounds to an integer. Halves are rounded away from zero.
    pub fn to_i64(&self) -> Result<i64> {
        match self.round(0)?.0 {
            Repr::Small(integer, _) => Ok(integer),
            Repr::Big(_) => Err(Error::out_of_range("bigint")),
            Repr::NaN => Err(not_an_integer("NaN")),
            Repr::Infinity | Repr::NegativeInfinity => Err(not_an_integer("infinity")),
        }
    }
}

impl fmt::Display for Numeric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_negative() {
            f.write_str("-")?;
        }
        match &self.0 {
            Repr::Small(coefficient, scale) => {
                let mut buffer = itoa::Buffer::new();
                write_digits(buffer.format(coefficient.unsigned_abs()), (*scale).into(), f)
            }
            Repr::Big(value) => {
                write_digits(&value.coefficient.magnitude().to_string(), value.scale as usize, f)
            }
            Repr::Infinity | Repr::NegativeInfinity => f.write_str("Infinity"),
            Repr::NaN => f.write_str("NaN"),
        }
    }
}

fn write_digits(digits: &str, scale: usize, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if scale == 0 {
        return f.write_str(digits);
    }
    if digits.len() <= scale {
        return write!(f, "0.{digits:0>scale$}");
    }
    let (integer, fraction) = digits.split_at(digits.len() - scale);
    f.write_str(integer)?;
    f.write_str(".")?;
    f.write_str(fraction)
}

/// Returns whether the text starts with a minus, and the text after an optional sign.
fn split_sign(text: &str) -> (bool, &str) {
    (text.starts_with('-'), text.strip_prefix(['-', '+']).unwrap_or(text))
}

fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Returns an optional exponent and the text after it, or `None` if the exponent has no digits.
fn split_exponent(text: &str) -> Option<(i64, &str)> {
    let Some(exponent) = text.strip_prefix(['e', 'E']) else { return Some((0, text)) };
    // PostgreSQL accepts spaces after the `e`.
    let (is_negative, unsigned) = split_sign(exponent.trim_start_matches(is_space));
    let (digits, rest) = split_digits(unsigned);
    if digits.is_empty() {
        return None;
    }
    let magnitude = digits.parse().unwrap_or(i64::MAX);
    Some((if is_negative { -magnitude } else { magnitude }, rest))
}

fn invalid_syntax(text: &str) -> Error {
    Error::new(SqlState::InvalidTextRepresentation, "invalid input syntax for type numeric")
        .with_value(text)
}

fn not_an_integer(name: &str) -> Error {
    Error::new(SqlState::FeatureNotSupported, format!("cannot convert {name} to an integer"))
}
