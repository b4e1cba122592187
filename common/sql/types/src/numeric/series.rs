//! Logarithms, exponentials and integer powers, computed to a given scale.
//!
//! Each function works with [`GUARD_DIGITS`] more digits than it returns, and rounds once.

use std::f64::consts::LOG10_E;

use num_bigint::{BigInt, Sign};

use super::Decimal;
use super::decimal::power_of_ten;

/// Covers the growth of rounding errors, which an exponent of 32 bits multiplies by up to 10^10.
const GUARD_DIGITS: i32 = 30;
/// The number of square roots that brings any number from 0.1 to 10 within 4% of 1.
const LN_ROOTS: u32 = 6;
/// The series of the exponential starts from an argument of at most this size.
pub(super) const MAX_SERIES_ARGUMENT: f64 = 0.01;

/// Returns the natural logarithm of a positive number.
pub(super) fn ln(value: &Decimal, scale: i32) -> Decimal {
    let precision = scale + GUARD_DIGITS;
    let one = power_of_ten(precision);
    // A number just below 1 keeps its exponent, because the series converges fastest near 1.
    let exponent = match value.exponent() {
        -1 => 0,
        exponent => exponent,
    };
    let mantissa = value.round(precision - exponent).coefficient;
    let mut logarithm = ln_fixed(mantissa, &one);
    if exponent != 0 {
        logarithm += ln_fixed(&one * 10_u32, &one) * exponent;
    }
    Decimal::new(logarithm, precision).round(scale)
}

/// Returns the logarithm of a fixed-point number from 0.1 to 10, as `2 atanh((x - 1) / (x + 1))`.
fn ln_fixed(mut value: BigInt, one: &BigInt) -> BigInt {
    for _ in 0..LN_ROOTS {
        value = (value * one).sqrt();
    }
    let mut power: BigInt = (&value - one) * one / (&value + one);
    let square: BigInt = &power * &power / one;
    let mut sum = BigInt::ZERO;
    let mut divisor = 1_u32;
    while power.sign() != Sign::NoSign {
        sum += &power / divisor;
        power = power * &square / one;
        divisor += 2;
    }
    sum << (LN_ROOTS + 1)
}

/// Returns `e^value`. The caller limits `value`, and thereby the digits of the result.
pub(super) fn exp(value: &Decimal, scale: i32) -> Decimal {
    let estimate = value.to_f64();
    let precision = (scale + (estimate * LOG10_E) as i32).max(0) + GUARD_DIGITS;
    let one = power_of_ten(precision);

    // e^x = (e^(x / 2^n))^(2^n), and the Taylor series converges quickly for the small argument.
    let halvings = (estimate.abs() / MAX_SERIES_ARGUMENT).log2().ceil().max(0.0) as u32;
    let argument = value.round(precision).coefficient >> halvings;
    let mut sum = BigInt::ZERO;
    let mut term = one.clone();
    let mut index = 0_u32;
    while term.sign() != Sign::NoSign {
        sum += &term;
        index += 1;
        term = term * &argument / &one / index;
    }

    let mut result = Decimal::new(sum, precision);
    for _ in 0..halvings {
        result = result.times(&result).round_significant(precision);
    }
    result.round(scale)
}

/// Returns `base^exponent`, exact or rounded to more than `digits` significant digits.
pub(super) fn integer_power(base: &Decimal, exponent: u32, digits: i32) -> Decimal {
    let precision = digits.max(0) + GUARD_DIGITS;
    let mut result = Decimal::new(1, 0);
    for bit in (0..u32::BITS - exponent.leading_zeros()).rev() {
        result = result.times(&result);
        if (exponent >> bit) & 1 == 1 {
            result = result.times(base);
        }
        result = result.round_significant(precision);
    }
    result
}
