//! Roots, powers and logarithms: their special cases and the scales of their results.
//!
//! The scale of a result is visible in its text: `sqrt(2.0)` is `1.414213562373095`. The scales, the
//! limits and the special cases here are therefore those of PostgreSQL 15, which is their source.
//! The digits are computed by [`series`] and [`Decimal`].
//!
//! A result has the scale that gives it about 16 significant digits, but at least the scale of its
//! operands and at most 1000. The position of its first digit is only estimated. A better estimate
//! would change the scale of some results, so each one must equal PostgreSQL's:
//!
//! | Result | Estimated power of ten of its first digit |
//! |---|---|
//! | `sqrt(x)` | Half the integer digits of `x`, counted in groups of four, minus 1 |
//! | `exp(x)` | `x * log10(e)` |
//! | `ln(x)` | [`ln_exponent`] |
//! | `log(b, x)` | The estimate for `ln(x)` minus that for `ln(b)` |
//! | `x ^ n` for a 32-bit integer `n` | 0 |
//! | Any other `x ^ y` | `y * ln(x) * log10(e)`, with about eight digits of `ln(x)` |
//!
//! An exponential overflows from `e^6000`, and is zero from `e^-6000`.

use std::cmp::Ordering;
use std::f64::consts::{LN_10, LOG10_E};

use super::decimal::LeadingGroup;
use super::{
    Decimal, MAX_INEXACT_SCALE, MAX_INTEGER_DIGITS, MIN_SIGNIFICANT_DIGITS, Numeric, Rounding,
    inexact_scale, overflow, series,
};
use crate::float::{check_logarithm, check_power, check_square_root};
use crate::{Error, Result};

/// The exponential of this number overflows, and that of its negation is zero.
const MAX_EXP_ARGUMENT: f64 = 6000.0;
/// The same limit for the first estimate of a power's logarithm, with a margin for its error.
const MAX_ESTIMATED_EXP_ARGUMENT: f64 = 6020.0;
/// The additional digits of an intermediate result.
const EXTRA_DIGITS: i32 = 8;

impl Numeric {
    pub fn sqrt(&self) -> Result<Self> {
        check_square_root(self.is_negative())?;
        let Some(value) = self.to_decimal() else { return Ok(self.clone()) };
        let exponent = (value.leading_group().weight + 1) * LeadingGroup::DIGITS / 2 - 1;
        Self::from_decimal(value.sqrt(inexact_scale(exponent, value.scale)))
    }

    pub fn exp(&self) -> Result<Self> {
        let Some(value) = self.to_decimal() else {
            return Ok(if self.is_negative() { Self::ZERO } else { self.clone() });
        };
        let estimate = value.to_f64().clamp(-MAX_EXP_ARGUMENT, MAX_EXP_ARGUMENT);
        Self::from_decimal(exp(&value, inexact_scale((estimate * LOG10_E) as i32, value.scale))?)
    }

    pub fn ln(&self) -> Result<Self> {
        check_logarithm(self.is_negative(), self.is_zero())?;
        let Some(value) = self.to_decimal() else { return Ok(self.clone()) };
        Self::from_decimal(series::ln(&value, inexact_scale(ln_exponent(&value), value.scale)))
    }

    pub fn log(&self, base: &Self) -> Result<Self> {
        if self.is_nan() || base.is_nan() {
            return Ok(Self::NAN);
        }
        check_logarithm(base.is_negative(), base.is_zero())?;
        check_logarithm(self.is_negative(), self.is_zero())?;
        match (self.to_decimal(), base.to_decimal()) {
            (Some(value), Some(base)) => Self::from_decimal(log(&value, &base)?),
            (Some(_), None) => Ok(Self::ZERO),
            (None, Some(_)) => Ok(Self::INFINITY),
            (None, None) => Ok(Self::NAN),
        }
    }

    pub fn pow(&self, exponent: &Self) -> Result<Self> {
        if self.is_nan() || exponent.is_nan() {
            let is_one = exponent.is_zero() || self.sql_cmp(&Self::ONE).is_eq();
            return Ok(if is_one { Self::ONE } else { Self::NAN });
        }
        let is_integer = exponent.min_scale().is_none_or(|scale| scale == 0);
        check_power(self.is_zero() && exponent.is_negative(), self.is_negative() && !is_integer)?;

        let is_odd = exponent.checked_rem(&Self::from(2))?.abs().sql_cmp(&Self::ONE).is_eq();
        let magnitude = match (self.abs().to_decimal(), exponent.to_decimal()) {
            (Some(base), Some(power)) => {
                let integer = exponent.to_i64().ok().and_then(|value| i32::try_from(value).ok());
                Self::from_decimal(match integer {
                    Some(integer) if is_integer => integer_power(&base, integer)?,
                    _ => real_power(&base, &power)?,
                })?
            }
            _ => self.abs().limit_of_power(exponent),
        };
        Ok(if self.is_negative() && is_odd { magnitude.negated() } else { magnitude })
    }

    /// Returns a power of a number that is not negative, where either operand is infinite.
    fn limit_of_power(&self, exponent: &Self) -> Self {
        if exponent.is_zero() {
            return Self::ONE;
        }
        match (self.sql_cmp(&Self::ONE), exponent.is_negative()) {
            (Ordering::Equal, _) => Self::ONE,
            (Ordering::Greater, false) | (Ordering::Less, true) => Self::INFINITY,
            _ => Self::ZERO,
        }
    }
}

fn exp(value: &Decimal, scale: i32) -> Result<Decimal> {
    let magnitude = value.to_f64().abs();
    if magnitude <= series::MAX_SERIES_ARGUMENT {
        // PostgreSQL rounds all terms of the series but `1 + x` early. Near 1, the result is often
        // almost a tie, and that rounding decides its direction.
        let precision = scale + EXTRA_DIGITS;
        let linear = Decimal::new(1, 0).plus(value);
        let rest = series::exp(value, precision + EXTRA_DIGITS).minus(&linear);
        Ok(linear.plus(&rest.round(precision)).round(scale))
    } else if magnitude < MAX_EXP_ARGUMENT {
        Ok(series::exp(value, scale))
    } else if value.is_negative() {
        Ok(Decimal::new(0, scale))
    } else {
        Err(overflow())
    }
}

fn log(value: &Decimal, base: &Decimal) -> Result<Decimal> {
    let exponent = ln_exponent(value) - ln_exponent(base);
    let scale = inexact_scale(exponent, value.scale.max(base.scale));
    let digits = scale + exponent + EXTRA_DIGITS;
    let ln = |operand: &Decimal| series::ln(operand, (digits - ln_exponent(operand)).max(0));
    let quotient = ln(value).divide(&ln(base), scale, Rounding::HalfAwayFromZero);
    quotient.ok_or_else(Error::division_by_zero)
}

/// Raises a number that is not negative to an integer power.
fn integer_power(base: &Decimal, exponent: i32) -> Result<Decimal> {
    let scale = inexact_scale(0, base.scale);
    if base.is_zero() {
        return Ok(Decimal::new(i32::from(exponent == 0), 0).round(scale));
    }
    let mantissa = Decimal::new(base.coefficient.clone(), base.scale + base.exponent());
    let log10 = f64::from(exponent) * (mantissa.to_f64().log10() + f64::from(base.exponent()));
    if log10 > f64::from(MAX_INTEGER_DIGITS + 1) {
        return Err(overflow());
    }
    if log10 < f64::from(-scale - 1) {
        return Ok(Decimal::new(0, scale));
    }
    let power = series::integer_power(base, exponent.unsigned_abs(), scale + log10 as i32);
    if exponent >= 0 {
        return Ok(power.round(scale));
    }
    let inverse = Decimal::new(1, 0).divide(&power, scale, Rounding::HalfAwayFromZero);
    inverse.ok_or_else(Error::division_by_zero)
}

/// Raises a number that is not negative to any power, as `exp(exponent * ln(base))`.
fn real_power(base: &Decimal, exponent: &Decimal) -> Result<Decimal> {
    if base.is_zero() {
        return Ok(Decimal::new(0, MIN_SIGNIFICANT_DIGITS));
    }
    let base_exponent = ln_exponent(base);
    let ln_of_result = |digits: i32| {
        let scale = (digits + EXTRA_DIGITS - base_exponent).max(0);
        series::ln(base, scale).times(exponent).round(scale)
    };
    // The scale depends on this rough estimate, so its precision must be PostgreSQL's.
    let estimate = ln_of_result(0).to_f64();
    if estimate > MAX_ESTIMATED_EXP_ARGUMENT {
        return Err(overflow());
    }
    if estimate < -MAX_ESTIMATED_EXP_ARGUMENT {
        return Ok(Decimal::new(0, MAX_INEXACT_SCALE));
    }
    let result_exponent = (estimate * LOG10_E) as i32;
    let scale = inexact_scale(result_exponent, base.scale.max(exponent.scale));
    exp(&ln_of_result((scale + result_exponent).max(0)), scale)
}

/// Estimates the power of ten of the first digit of a positive number's natural logarithm.
fn ln_exponent(value: &Decimal) -> i32 {
    // Near 1, the logarithm is about the distance from 1.
    let distance = value.minus(&Decimal::new(1, 0)).abs();
    if distance.compare(&Decimal::new(1, 1)).is_le() {
        return distance.exponent();
    }
    let scale = (1 - value.leading_group().weight) * LeadingGroup::DIGITS;
    let two_groups = Decimal::new(value.rescale(scale, Rounding::TowardZero).coefficient, 0);
    let ln = two_groups.to_f64().ln() - f64::from(scale) * LN_10;
    ln.abs().log10() as i32
}
