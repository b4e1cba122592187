//! The type `numeric`: exact decimal numbers, NaN and the infinities.
//!
//! A finite number is an integer coefficient and a scale, which is the number of digits after the
//! decimal point. The scale is visible in the text form, so each operation chooses the scale of its
//! result by PostgreSQL's rule for it. Coefficients that fit in 64 bits are stored inline, and the
//! common operations on them do not allocate. All others are computed as a [`Decimal`].

mod arithmetic;
mod convert;
mod decimal;
mod powers;
mod series;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use num_bigint::BigInt;

pub use self::decimal::{Decimal, Rounding};
use crate::{Error, Result, SqlState};

/// The limit of digits before the decimal point.
pub const MAX_INTEGER_DIGITS: i32 = 131_072;
/// The limit of digits after the decimal point.
pub const MAX_SCALE: u16 = 16_383;

/// An inexact result, such as a quotient, has about this many significant digits or more.
const MIN_SIGNIFICANT_DIGITS: i32 = 16;
/// The limit of digits after the decimal point of an inexact result.
const MAX_INEXACT_SCALE: i32 = 1000;

/// A `numeric`. `==` and `Hash` include the scale, so `1.0` differs from `1.00`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Numeric(Repr);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Repr {
    Small(i64, u16),
    /// The coefficient does not fit an `i64`, and the number is within the limits of the type.
    Big(Arc<Decimal>),
    Infinity,
    NegativeInfinity,
    NaN,
}

const _: () = assert!(size_of::<Numeric>() == 16);

impl Numeric {
    pub const ZERO: Self = Self(Repr::Small(0, 0));
    pub const ONE: Self = Self(Repr::Small(1, 0));
    pub const INFINITY: Self = Self(Repr::Infinity);
    pub const NEG_INFINITY: Self = Self(Repr::NegativeInfinity);
    pub const NAN: Self = Self(Repr::NaN);

    /// Returns `coefficient / 10^scale`. The scale must not exceed [`MAX_SCALE`].
    #[inline]
    pub fn from_scaled(coefficient: i64, scale: u16) -> Self {
        Self(Repr::Small(coefficient, scale))
    }

    /// Returns `coefficient / 10^scale`. The scale must not exceed [`MAX_SCALE`].
    #[inline]
    pub fn from_scaled_i128(coefficient: i128, scale: u16) -> Self {
        match i64::try_from(coefficient) {
            Ok(small) => Self(Repr::Small(small, scale)),
            Err(_) => Self(Repr::Big(Arc::new(Decimal::new(coefficient, scale.into())))),
        }
    }

    pub fn from_i128(value: i128) -> Self {
        Self::from_scaled_i128(value, 0)
    }

    /// Returns `coefficient / 10^scale`. A negative scale gives an integer with the scale 0.
    pub fn from_parts(coefficient: BigInt, scale: i32) -> Result<Self> {
        Self::from_decimal(Decimal::new(coefficient, scale))
    }

    /// Converts a number exactly, or fails if it exceeds the limits of the type.
    pub fn from_decimal(mut value: Decimal) -> Result<Self> {
        if value.is_zero() {
            value.scale = value.scale.max(0);
        }
        if !(-MAX_INTEGER_DIGITS..=i32::from(MAX_SCALE)).contains(&value.scale) {
            return Err(overflow());
        }
        if value.scale < 0 {
            value = value.round(0);
        }
        if let Ok(small) = i64::try_from(&value.coefficient) {
            return Ok(Self(Repr::Small(small, value.scale as u16)));
        }
        // A digit takes more than three bits, so most numbers need no exact count.
        let is_long = value.coefficient.bits() > 3 * MAX_INTEGER_DIGITS as u64;
        if is_long && value.exponent() >= MAX_INTEGER_DIGITS {
            return Err(overflow());
        }
        Ok(Self(Repr::Big(Arc::new(value))))
    }

    fn infinity(is_negative: bool) -> Self {
        if is_negative { Self::NEG_INFINITY } else { Self::INFINITY }
    }

    /// Returns the coefficient and the scale of a finite number whose coefficient fits an `i64`.
    #[inline]
    pub fn to_scaled(&self) -> Option<(i64, u16)> {
        match self.0 {
            Repr::Small(coefficient, scale) => Some((coefficient, scale)),
            _ => None,
        }
    }

    /// Returns the coefficient and the scale of a finite number.
    pub fn to_parts(&self) -> Option<(BigInt, u16)> {
        Some((self.to_decimal()?.into_owned().coefficient, self.scale()?))
    }

    /// Returns a finite number.
    pub fn to_decimal(&self) -> Option<Cow<'_, Decimal>> {
        match &self.0 {
            Repr::Small(coefficient, scale) => {
                Some(Cow::Owned(Decimal::new(*coefficient, (*scale).into())))
            }
            Repr::Big(value) => Some(Cow::Borrowed(value.as_ref())),
            _ => None,
        }
    }

    /// Returns the number of digits after the decimal point of a finite number.
    #[inline]
    pub fn scale(&self) -> Option<u16> {
        match &self.0 {
            Repr::Small(_, scale) => Some(*scale),
            Repr::Big(value) => Some(value.scale as u16),
            _ => None,
        }
    }

    pub fn is_nan(&self) -> bool {
        matches!(self.0, Repr::NaN)
    }

    pub fn is_finite(&self) -> bool {
        matches!(self.0, Repr::Small(..) | Repr::Big(_))
    }

    pub fn is_infinite(&self) -> bool {
        matches!(self.0, Repr::Infinity | Repr::NegativeInfinity)
    }

    pub fn is_zero(&self) -> bool {
        matches!(self.0, Repr::Small(0, _))
    }

    /// Returns whether the number is less than zero, as `-Infinity` is and NaN is not.
    pub fn is_negative(&self) -> bool {
        match &self.0 {
            Repr::Small(coefficient, _) => *coefficient < 0,
            Repr::Big(value) => value.is_negative(),
            Repr::NegativeInfinity => true,
            Repr::Infinity | Repr::NaN => false,
        }
    }

    /// Compares by value. NaN equals NaN, and is greater than `Infinity`.
    #[inline]
    pub fn sql_cmp(&self, other: &Self) -> Ordering {
        match self.align(other) {
            Some((left, right, _)) => left.cmp(&right),
            None => self.cmp_slow(other),
        }
    }

    fn cmp_slow(&self, other: &Self) -> Ordering {
        let rank = |value: &Self| match value.0 {
            Repr::NegativeInfinity => 0,
            Repr::Small(..) | Repr::Big(_) => 1,
            Repr::Infinity => 2,
            Repr::NaN => 3,
        };
        match (self.to_decimal(), other.to_decimal()) {
            (Some(left), Some(right)) => left.compare(&right),
            _ => rank(self).cmp(&rank(other)),
        }
    }

    /// Returns the coefficients of two small numbers at the larger of their scales, and that scale.
    /// The sum of the coefficients cannot overflow.
    #[inline]
    fn align(&self, other: &Self) -> Option<(i128, i128, u16)> {
        let (left, left_scale) = self.to_scaled()?;
        let (right, right_scale) = other.to_scaled()?;
        let scale = left_scale.max(right_scale);
        let left = i128::from(left) * i128::from(small_power_of_ten(scale - left_scale)?);
        let right = i128::from(right) * i128::from(small_power_of_ten(scale - right_scale)?);
        Some((left, right, scale))
    }

    /// Returns the approximate memory that the number uses apart from this struct.
    pub fn heap_size(&self) -> usize {
        match &self.0 {
            Repr::Big(value) => size_of::<Decimal>() + value.coefficient.bits() as usize / 8,
            _ => 0,
        }
    }
}

impl From<i64> for Numeric {
    #[inline]
    fn from(value: i64) -> Self {
        Self(Repr::Small(value, 0))
    }
}

#[inline]
fn small_power_of_ten(exponent: u16) -> Option<i64> {
    10_i64.checked_pow(exponent.into())
}

/// Returns the scale of an inexact result whose first digit is near `10^exponent`.
fn inexact_scale(exponent: i32, operand_scale: i32) -> i32 {
    (MIN_SIGNIFICANT_DIGITS - exponent).max(operand_scale).clamp(0, MAX_INEXACT_SCALE)
}

fn overflow() -> Error {
    Error::new(SqlState::NumericValueOutOfRange, "value overflows numeric format")
}
