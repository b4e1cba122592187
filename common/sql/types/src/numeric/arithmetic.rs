//! Arithmetic and rounding.

use std::sync::Arc;

use num_bigint::BigInt;

use super::decimal::LeadingGroup;
use super::{
    Decimal, MAX_INTEGER_DIGITS, MAX_SCALE, Numeric, Repr, Rounding, overflow, small_power_of_ten,
};
use crate::{Error, Result, SqlState};

/// The largest number whose factorial has at most [`MAX_INTEGER_DIGITS`] digits.
const MAX_FACTORIAL: i64 = 32_177;

impl Numeric {
    pub fn negated(&self) -> Self {
        match &self.0 {
            Repr::Small(coefficient, scale) => {
                Self::from_scaled_i128(-i128::from(*coefficient), *scale)
            }
            Repr::Big(value) => {
                let negated = value.negated();
                match i64::try_from(&negated.coefficient) {
                    Ok(small) => Self::from_scaled(small, negated.scale as u16),
                    Err(_) => Self(Repr::Big(Arc::new(negated))),
                }
            }
            Repr::Infinity => Self::NEG_INFINITY,
            Repr::NegativeInfinity => Self::INFINITY,
            Repr::NaN => Self::NAN,
        }
    }

    pub fn abs(&self) -> Self {
        if self.is_negative() { self.negated() } else { self.clone() }
    }

    /// Returns -1, 0, 1 or NaN.
    pub fn signum(&self) -> Self {
        match self.0 {
            Repr::NaN => Self::NAN,
            Repr::Small(0, _) => Self::ZERO,
            _ if self.is_negative() => Self::from(-1),
            _ => Self::ONE,
        }
    }

    /// Adds exactly. The result has the larger of the two scales.
    pub fn checked_add(&self, other: &Self) -> Result<Self> {
        if let Some((left, right, scale)) = self.align(other) {
            return Ok(Self::from_scaled_i128(left + right, scale));
        }
        match (self.to_decimal(), other.to_decimal()) {
            (Some(left), Some(right)) => Self::from_decimal(left.plus(&right)),
            (Some(_), None) => Ok(other.clone()),
            (None, None) if self != other => Ok(Self::NAN),
            (None, _) => Ok(self.clone()),
        }
    }

    /// Subtracts exactly. The result has the larger of the two scales.
    pub fn checked_sub(&self, other: &Self) -> Result<Self> {
        self.checked_add(&other.negated())
    }

    /// Multiplies. The result has the sum of the two scales, up to [`MAX_SCALE`].
    pub fn checked_mul(&self, other: &Self) -> Result<Self> {
        if let (Some((left, left_scale)), Some((right, right_scale))) =
            (self.to_scaled(), other.to_scaled())
            && let scale @ ..=MAX_SCALE = left_scale.saturating_add(right_scale)
        {
            return Ok(Self::from_scaled_i128(i128::from(left) * i128::from(right), scale));
        }
        match (self.to_decimal(), other.to_decimal()) {
            (Some(left), Some(right)) => {
                let product = left.times(&right);
                Self::from_decimal(product.round(product.scale.min(MAX_SCALE.into())))
            }
            _ if self.is_nan() || other.is_nan() => Ok(Self::NAN),
            _ if self.is_zero() || other.is_zero() => Ok(Self::NAN),
            _ => Ok(Self::infinity(self.is_negative() != other.is_negative())),
        }
    }

    /// Divides. The result has about 16 significant digits or more, and no smaller scale than
    /// either operand.
    pub fn checked_div(&self, divisor: &Self) -> Result<Self> {
        match self.divide_small(divisor) {
            Some(quotient) => Ok(quotient),
            None => self.divide_with(divisor, Decimal::quotient),
        }
    }

    /// Divides, and truncates the result to an integer.
    pub fn div_trunc(&self, divisor: &Self) -> Result<Self> {
        if let Some((left, right, _)) = self.align(divisor)
            && let Some(quotient) = left.checked_div(right)
        {
            return Ok(Self::from_i128(quotient));
        }
        self.divide_with(divisor, |left, right| left.divide(right, 0, Rounding::TowardZero))
    }

    fn divide_small(&self, divisor: &Self) -> Option<Self> {
        if divisor.is_zero() {
            return None;
        }
        let (left, left_scale) = self.to_scaled()?;
        let (right, right_scale) = divisor.to_scaled()?;
        let scale = LeadingGroup::of_small(left, left_scale).quotient_scale(
            LeadingGroup::of_small(right, right_scale),
            left_scale.max(right_scale).into(),
        );
        let shift = u32::try_from(scale + i32::from(right_scale) - i32::from(left_scale)).ok()?;
        let dividend = i128::from(left).checked_mul(10_i128.checked_pow(shift)?)?;
        let quotient = divide_small_integers(dividend, right, Rounding::HalfAwayFromZero);
        Some(Self::from_scaled_i128(quotient, scale as u16))
    }

    fn divide_with(
        &self,
        divisor: &Self,
        divide: fn(&Decimal, &Decimal) -> Option<Decimal>,
    ) -> Result<Self> {
        match (self.to_decimal(), divisor.to_decimal()) {
            (Some(left), Some(right)) => {
                Self::from_decimal(divide(&left, &right).ok_or_else(Error::division_by_zero)?)
            }
            _ if self.is_nan() || divisor.is_nan() => Ok(Self::NAN),
            _ if divisor.is_zero() => Err(Error::division_by_zero()),
            (Some(_), None) => Ok(Self::ZERO),
            (None, Some(_)) => Ok(Self::infinity(self.is_negative() != divisor.is_negative())),
            (None, None) => Ok(Self::NAN),
        }
    }

    /// Returns the remainder, which has the sign of `self` and the larger of the two scales.
    pub fn checked_rem(&self, divisor: &Self) -> Result<Self> {
        if let Some((left, right, scale)) = self.align(divisor)
            && let Some(remainder) = left.checked_rem(right)
        {
            return Ok(Self::from_scaled_i128(remainder, scale));
        }
        match (self.to_decimal(), divisor.to_decimal()) {
            (Some(left), Some(right)) => {
                Self::from_decimal(left.remainder(&right).ok_or_else(Error::division_by_zero)?)
            }
            _ if self.is_nan() || divisor.is_nan() => Ok(Self::NAN),
            _ if divisor.is_zero() => Err(Error::division_by_zero()),
            (Some(_), None) => Ok(self.clone()),
            (None, _) => Ok(Self::NAN),
        }
    }

    /// Rounds to `scale` digits after the decimal point, or before it if `scale` is negative.
    /// Halves are rounded away from zero.
    pub fn round(&self, scale: i32) -> Result<Self> {
        self.rescale(scale, Rounding::HalfAwayFromZero)
    }

    pub fn trunc(&self, scale: i32) -> Result<Self> {
        self.rescale(scale, Rounding::TowardZero)
    }

    pub fn floor(&self) -> Result<Self> {
        self.rescale(0, Rounding::Floor)
    }

    pub fn ceil(&self) -> Result<Self> {
        self.rescale(0, Rounding::Ceiling)
    }

    fn rescale(&self, scale: i32, rounding: Rounding) -> Result<Self> {
        let scale = scale.clamp(-MAX_INTEGER_DIGITS - 1, MAX_SCALE.into());
        if let Some((coefficient, old_scale)) = self.to_scaled()
            && let Ok(scale) = u16::try_from(scale)
            && let Some(factor) = small_power_of_ten(scale.abs_diff(old_scale))
        {
            let coefficient = if scale >= old_scale {
                i128::from(coefficient) * i128::from(factor)
            } else {
                divide_small_integers(coefficient.into(), factor, rounding)
            };
            return Ok(Self::from_scaled_i128(coefficient, scale));
        }
        match self.to_decimal() {
            Some(value) => Self::from_decimal(value.rescale(scale, rounding)),
            None => Ok(self.clone()),
        }
    }

    /// Converts to `numeric(precision, scale)`: rounds, and rejects too many digits.
    pub fn constrain(&self, precision: u16, scale: i16) -> Result<Self> {
        let rounded = self.round(scale.into())?;
        let max_digits = i32::from(precision) - i32::from(scale);
        let fits = match &rounded.0 {
            Repr::Small(coefficient, own_scale) => {
                let log = coefficient.unsigned_abs().checked_ilog10();
                log.is_none_or(|log| log as i32 - i32::from(*own_scale) < max_digits)
            }
            Repr::Big(value) => value.exponent() < max_digits,
            Repr::Infinity | Repr::NegativeInfinity => false,
            Repr::NaN => true,
        };
        if fits {
            return Ok(rounded);
        }
        let hint = format!(
            "a value of numeric({precision},{scale}) must round to an absolute value less than \
             10^{max_digits}"
        );
        Err(Error::new(SqlState::NumericValueOutOfRange, "numeric field overflow").with_hint(hint))
    }

    /// Returns the smallest scale that represents a finite number exactly.
    pub fn min_scale(&self) -> Option<u16> {
        match &self.0 {
            Repr::Small(0, _) => Some(0),
            &Repr::Small(mut coefficient, mut scale) => {
                while scale > 0 && coefficient % 10 == 0 {
                    coefficient /= 10;
                    scale -= 1;
                }
                Some(scale)
            }
            Repr::Big(value) => {
                let (_, digits) = value.coefficient.to_radix_le(10);
                let zeros = digits.iter().take_while(|&&digit| digit == 0).count();
                Some((value.scale as usize).saturating_sub(zeros) as u16)
            }
            _ => None,
        }
    }

    /// Removes trailing zeros after the decimal point.
    pub fn trim_scale(&self) -> Result<Self> {
        self.trunc(self.min_scale().unwrap_or(0).into())
    }

    /// Returns the greatest common divisor, with the larger of the two scales.
    pub fn gcd(&self, other: &Self) -> Result<Self> {
        match (self.to_decimal(), other.to_decimal()) {
            (Some(left), Some(right)) => Self::from_decimal(gcd(&left, &right)),
            _ => Ok(Self::NAN),
        }
    }

    /// Returns the least common multiple, with the larger of the two scales.
    pub fn lcm(&self, other: &Self) -> Result<Self> {
        let (Some(left), Some(right)) = (self.to_decimal(), other.to_decimal()) else {
            return Ok(Self::NAN);
        };
        let gcd = gcd(&left, &right);
        let factor = left.divide(&gcd, 0, Rounding::TowardZero).unwrap_or_default();
        Self::from_decimal(factor.times(&right).abs().round(gcd.scale))
    }

    pub fn factorial(number: i64) -> Result<Self> {
        if number < 0 {
            let message = "factorial of a negative number is undefined";
            return Err(Error::new(SqlState::NumericValueOutOfRange, message));
        }
        if number > MAX_FACTORIAL {
            return Err(overflow());
        }
        Self::from_parts((2..=number).product::<BigInt>(), 0)
    }
}

fn gcd(left: &Decimal, right: &Decimal) -> Decimal {
    let scale = left.scale.max(right.scale);
    let (mut left, mut right) = (left.abs(), right.abs());
    while let Some(remainder) = left.remainder(&right) {
        (left, right) = (right, remainder);
    }
    left.round(scale)
}

/// Divides by a nonzero divisor. The dividend is not `i128::MIN`.
fn divide_small_integers(dividend: i128, divisor: i64, rounding: Rounding) -> i128 {
    let divisor = i128::from(divisor);
    let quotient = dividend / divisor;
    let remainder = dividend - quotient * divisor;
    if remainder == 0 {
        return quotient;
    }
    let is_half_or_more = remainder.abs() * 2 >= divisor.abs();
    quotient + i128::from(rounding.correction((dividend < 0) != (divisor < 0), is_half_or_more))
}
