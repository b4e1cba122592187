//! Decimal numbers without limits, for intermediate results.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::f64::consts::LOG10_2;

use num_bigint::{BigInt, Sign};

use super::inexact_scale;

/// The number `coefficient / 10^scale`. The scale can be negative.
///
/// Operations take time and memory in proportion to the scales, which the caller must limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Decimal {
    pub coefficient: BigInt,
    pub scale: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    HalfAwayFromZero,
    TowardZero,
    Floor,
    Ceiling,
}

impl Rounding {
    /// Returns the correction of a quotient that was truncated and has a remainder.
    pub(super) fn correction(self, is_negative: bool, is_half_or_more: bool) -> i8 {
        match self {
            Self::HalfAwayFromZero if is_half_or_more && is_negative => -1,
            Self::HalfAwayFromZero if is_half_or_more => 1,
            Self::Floor if is_negative => -1,
            Self::Ceiling if !is_negative => 1,
            _ => 0,
        }
    }
}

/// The first nonzero digit of a number in base 10,000, and the power of that base that it counts.
///
/// PostgreSQL stores numbers in this base, and derives the scales of inexact results from it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LeadingGroup {
    pub(super) weight: i32,
    pub(super) value: u64,
}

impl LeadingGroup {
    pub(super) const DIGITS: i32 = 4;

    pub(super) fn of_small(coefficient: i64, scale: u16) -> Self {
        let magnitude = coefficient.unsigned_abs();
        let Some(log) = magnitude.checked_ilog10() else { return Self::default() };
        let weight = (log as i32 - i32::from(scale)).div_euclid(Self::DIGITS);
        let shift = i32::from(scale) + weight * Self::DIGITS;
        let factor = 10_u64.pow(shift.unsigned_abs());
        let value = if shift < 0 { magnitude * factor } else { magnitude / factor };
        Self { weight, value }
    }

    /// Returns the scale of a quotient, given the larger scale of its operands.
    pub(super) fn quotient_scale(self, divisor: Self, operand_scale: i32) -> i32 {
        let weight = self.weight - divisor.weight - i32::from(self.value <= divisor.value);
        inexact_scale(weight * Self::DIGITS, operand_scale)
    }
}

impl Decimal {
    pub fn new(coefficient: impl Into<BigInt>, scale: i32) -> Self {
        Self { coefficient: coefficient.into(), scale }
    }

    pub fn is_zero(&self) -> bool {
        self.coefficient.sign() == Sign::NoSign
    }

    pub fn is_negative(&self) -> bool {
        self.coefficient.sign() == Sign::Minus
    }

    pub fn negated(&self) -> Self {
        Self::new(-&self.coefficient, self.scale)
    }

    pub(super) fn abs(&self) -> Self {
        Self::new(self.coefficient.magnitude().clone(), self.scale)
    }

    pub(super) fn compare(&self, other: &Self) -> Ordering {
        let scale = self.scale.max(other.scale);
        self.widen(scale).cmp(&other.widen(scale))
    }

    pub fn plus(&self, other: &Self) -> Self {
        let scale = self.scale.max(other.scale);
        Self::new(&*self.widen(scale) + &*other.widen(scale), scale)
    }

    pub fn minus(&self, other: &Self) -> Self {
        let scale = self.scale.max(other.scale);
        Self::new(&*self.widen(scale) - &*other.widen(scale), scale)
    }

    pub fn times(&self, other: &Self) -> Self {
        Self::new(&self.coefficient * &other.coefficient, self.scale + other.scale)
    }

    /// Returns the remainder of a truncating division, or `None` if the divisor is zero.
    pub(super) fn remainder(&self, divisor: &Self) -> Option<Self> {
        if divisor.is_zero() {
            return None;
        }
        let scale = self.scale.max(divisor.scale);
        Some(Self::new(&*self.widen(scale) % &*divisor.widen(scale), scale))
    }

    /// Returns the quotient with the scale of SQL's `/`, or `None` if the divisor is zero.
    pub fn quotient(&self, divisor: &Self) -> Option<Self> {
        let operand_scale = self.scale.max(divisor.scale);
        let scale = self.leading_group().quotient_scale(divisor.leading_group(), operand_scale);
        self.divide(divisor, scale, Rounding::HalfAwayFromZero)
    }

    /// Returns the quotient with the given scale, or `None` if the divisor is zero.
    pub fn divide(&self, divisor: &Self, scale: i32, rounding: Rounding) -> Option<Self> {
        if divisor.is_zero() {
            return None;
        }
        let dividend_scale = self.scale.max(divisor.scale + scale);
        let dividend = self.widen(dividend_scale);
        let divisor = divisor.widen(dividend_scale - scale);
        Some(Self::new(divide_integers(&dividend, &divisor, rounding), scale))
    }

    /// Returns the square root of the absolute value, correctly rounded to `scale`.
    pub fn sqrt(&self, scale: i32) -> Self {
        // A truncated root with one more digit decides the rounding exactly.
        let square = self.rescale(2 * (scale + 1), Rounding::TowardZero);
        Self::new(square.coefficient.magnitude().sqrt(), scale + 1).round(scale)
    }

    pub fn rescale(&self, scale: i32, rounding: Rounding) -> Self {
        if scale >= self.scale {
            return Self::new(self.widen(scale).into_owned(), scale);
        }
        let divisor = power_of_ten(self.scale - scale);
        Self::new(divide_integers(&self.coefficient, &divisor, rounding), scale)
    }

    pub fn round(&self, scale: i32) -> Self {
        self.rescale(scale, Rounding::HalfAwayFromZero)
    }

    /// Rounds to at most `digits` significant digits.
    pub(super) fn round_significant(self, digits: i32) -> Self {
        let scale = digits - 1 - self.exponent();
        if scale < self.scale { self.round(scale) } else { self }
    }

    /// Returns the coefficient at a scale that is not less than the number's.
    fn widen(&self, scale: i32) -> Cow<'_, BigInt> {
        if scale == self.scale {
            Cow::Borrowed(&self.coefficient)
        } else {
            Cow::Owned(&self.coefficient * power_of_ten(scale - self.scale))
        }
    }

    /// Returns the power of ten of the first significant digit, which is 0 for zero.
    pub(super) fn exponent(&self) -> i32 {
        let Some(top_bit) = self.coefficient.bits().checked_sub(1) else { return 0 };
        let estimate = (top_bit as f64 * LOG10_2) as i32;
        let is_longer = self.coefficient.magnitude() >= power_of_ten(estimate + 1).magnitude();
        estimate + i32::from(is_longer) - self.scale
    }

    pub(super) fn leading_group(&self) -> LeadingGroup {
        let weight = self.exponent().div_euclid(LeadingGroup::DIGITS);
        let group = self.rescale(-weight * LeadingGroup::DIGITS, Rounding::TowardZero);
        LeadingGroup { weight, value: group.coefficient.iter_u64_digits().next().unwrap_or(0) }
    }

    /// Returns the nearest double, which is infinite or zero beyond the range of doubles.
    pub fn to_f64(&self) -> f64 {
        format!("{}e{}", self.coefficient, -self.scale).parse().unwrap_or(f64::NAN)
    }
}

pub(super) fn power_of_ten(exponent: i32) -> BigInt {
    BigInt::from(10).pow(exponent.unsigned_abs())
}

fn divide_integers(dividend: &BigInt, divisor: &BigInt, rounding: Rounding) -> BigInt {
    let quotient = dividend / divisor;
    let remainder = dividend - &quotient * divisor;
    if remainder.sign() == Sign::NoSign {
        return quotient;
    }
    let is_half_or_more = remainder.magnitude() * 2_u32 >= *divisor.magnitude();
    quotient + rounding.correction(dividend.sign() != divisor.sign(), is_half_or_more)
}
