//! Exact sums and averages.
//!
//! A number is an integer times a power of ten or of two. A [`Tally`] adds the integers of each
//! power separately, and only the result combines and rounds them. Retracting the last term with
//! some scale therefore also removes that scale from the sum.

use num_bigint::BigInt;
use sql_types::numeric::{Decimal, MAX_SCALE};
use sql_types::{Datum, Interval, Numeric, Result, Type, float};

use super::integer::Integer;
use super::tally::{Bucket, Key, Tally};

/// The exponents of floats are rounded down to a multiple of this, so that a sum has few buckets.
const EXPONENT_STEP: i32 = 32;
/// Multiplying a 128-bit integer by a power of two within this limit gives a normal double.
const MAX_FAST_EXPONENT: i32 = 800;

/// Returns a number as a term of a sum.
#[inline]
pub(super) fn term(value: &Datum) -> Result<Bucket> {
    Ok(match value {
        Datum::Float4(value) => float_term(f64::from(*value)),
        Datum::Float8(value) => float_term(*value),
        Datum::Numeric(value) => numeric_term(value),
        other => integer_term(other.as_integer()?),
    })
}

#[inline]
pub(super) fn integer_term(value: i64) -> Bucket {
    Bucket::term(Key::Decimal { scale: 0 }, value.into())
}

fn numeric_term(value: &Numeric) -> Bucket {
    if let Some((coefficient, scale)) = value.to_scaled() {
        Bucket::term(Key::Decimal { scale: scale.into() }, coefficient.into())
    } else if let Some((coefficient, scale)) = value.to_parts() {
        Bucket::term(Key::Decimal { scale: scale.into() }, Integer::from_big(coefficient))
    } else {
        non_finite_term(value.is_nan(), value.is_negative())
    }
}

fn float_term(value: f64) -> Bucket {
    if !value.is_finite() {
        return non_finite_term(value.is_nan(), value < 0.0);
    }
    if value == 0.0 {
        let key =
            if value.is_sign_negative() { Key::NegativeZero } else { Key::Binary { exponent: 0 } };
        return Bucket::term(key, Integer::ZERO);
    }
    let (mantissa, exponent) = float::decompose(value);
    let shift = exponent.rem_euclid(EXPONENT_STEP);
    let magnitude = i128::from(mantissa) << shift;
    let coefficient = if value < 0.0 { -magnitude } else { magnitude };
    Bucket::term(Key::Binary { exponent: exponent - shift }, Integer::Small(coefficient))
}

fn non_finite_term(is_nan: bool, is_negative: bool) -> Bucket {
    let infinity = if is_negative { Key::NegativeInfinity } else { Key::Infinity };
    Bucket::term(if is_nan { Key::NaN } else { infinity }, Integer::ZERO)
}

/// Returns the product of two terms of one type, or zero if either is not finite.
pub(super) fn product(left: &Bucket, right: &Bucket) -> Bucket {
    let key = match (left.key, right.key) {
        (Key::Decimal { scale: left }, Key::Decimal { scale: right }) => {
            Key::Decimal { scale: left + right }
        }
        (Key::Binary { exponent: left }, Key::Binary { exponent: right }) => {
            Key::Binary { exponent: left + right }
        }
        _ => return integer_term(0),
    };
    Bucket::term(key, left.total.times(&right.total))
}

pub(super) fn sum(terms: &Tally, ty: &Type) -> Result<Datum> {
    if terms.count() <= 0 {
        return Ok(Datum::Null);
    }
    match ty {
        Type::Int8 => numeric_total(terms)?.to_i64().map(Datum::Int8),
        Type::Float4 => {
            let total = float_total(terms)?;
            if total.is_finite() && (total as f32).is_infinite() {
                return Err(float::overflow());
            }
            Ok(Datum::Float4(total as f32))
        }
        Type::Float8 => float_total(terms).map(Datum::Float8),
        _ => numeric_total(terms).map(Datum::Numeric),
    }
}

pub(super) fn average(terms: &Tally, ty: &Type) -> Result<Datum> {
    let count = terms.count();
    if count <= 0 {
        Ok(Datum::Null)
    } else if *ty == Type::Float8 {
        // Adding zero removes the sign of a zero, as PostgreSQL's initial state does.
        Ok(Datum::Float8((float_total(terms)? + 0.0) / count as f64))
    } else {
        numeric_total(terms)?.checked_div(&count.into()).map(Datum::Numeric)
    }
}

/// Returns the sum of intervals, given their months, days and microseconds.
pub(super) fn interval_sum([months, days, micros]: &[Tally; 3]) -> Result<Option<Interval>> {
    if months.count() <= 0 {
        return Ok(None);
    }
    // A part beyond 64 bits is replaced by another value that is out of range for an interval.
    let narrow = |part: &Tally| numeric_total(part).and_then(|total| total.to_i64()).ok();
    let micros = narrow(micros).map_or(i128::MAX, i128::from);
    Interval::new(narrow(months).unwrap_or(i64::MAX), narrow(days).unwrap_or(i64::MAX), micros)
        .map(Some)
}

/// Returns the sum of the terms that are not finite, if there are any.
pub(super) fn non_finite_total(terms: &Tally) -> Option<f64> {
    let values = terms.buckets().iter().filter_map(|bucket| match bucket.key {
        Key::Infinity => Some(f64::INFINITY),
        Key::NegativeInfinity => Some(f64::NEG_INFINITY),
        Key::NaN => Some(f64::NAN),
        _ => None,
    });
    values.reduce(|sum, value| sum + value)
}

/// Returns the sum of the finite terms, with the largest of their scales.
pub(super) fn exact_total(terms: &Tally) -> Decimal {
    terms.buckets().iter().fold(Decimal::default(), |sum, bucket| sum.plus(&exact_value(bucket)))
}

fn exact_value(bucket: &Bucket) -> Decimal {
    let total = bucket.total.to_big().into_owned();
    match bucket.key {
        Key::Decimal { scale } => Decimal::new(total, scale),
        Key::Binary { exponent: exponent @ 0.. } => Decimal::new(total << exponent, 0),
        // 2^-n = 5^n / 10^n.
        Key::Binary { exponent } => {
            Decimal::new(total * BigInt::from(5).pow(exponent.unsigned_abs()), -exponent)
        }
        _ => Decimal::default(),
    }
}

fn numeric_total(terms: &Tally) -> Result<Numeric> {
    if let Some(total) = non_finite_total(terms) {
        return Ok(Numeric::from_f64(total));
    }
    small_numeric_total(terms).map_or_else(|| Numeric::from_decimal(exact_total(terms)), Ok)
}

fn small_numeric_total(terms: &Tally) -> Option<Numeric> {
    terms.buckets().iter().try_fold(Numeric::ZERO, |sum, bucket| {
        let Key::Decimal { scale } = bucket.key else { return None };
        let scale = u16::try_from(scale).ok().filter(|&scale| scale <= MAX_SCALE)?;
        sum.checked_add(&Numeric::from_scaled_i128(bucket.total.to_i128()?, scale)).ok()
    })
}

/// Returns the double that is nearest to the exact sum.
pub(super) fn float_total(terms: &Tally) -> Result<f64> {
    if let [Bucket { key: Key::NegativeZero, .. }] = terms.buckets() {
        return Ok(-0.0);
    }
    match non_finite_total(terms).or_else(|| small_float_total(terms)) {
        Some(total) => Ok(total),
        None => check_finite(exact_total(terms).to_f64()),
    }
}

fn small_float_total(terms: &Tally) -> Option<f64> {
    let mut base = None;
    let mut sum = 0_i128;
    for bucket in terms.buckets().iter().filter(|bucket| bucket.total != Integer::ZERO) {
        let Key::Binary { exponent } = bucket.key else { return None };
        let factor = 2_i128.checked_pow(exponent.abs_diff(*base.get_or_insert(exponent)))?;
        sum = sum.checked_add(bucket.total.to_i128()?.checked_mul(factor)?)?;
    }
    let exponent = base.unwrap_or(0);
    (exponent.abs() <= MAX_FAST_EXPONENT).then(|| sum as f64 * 2_f64.powi(exponent))
}

/// Rejects the result of rounding a finite number if it is infinite.
pub(super) fn check_finite(value: f64) -> Result<f64> {
    if value.is_infinite() { Err(float::overflow()) } else { Ok(value) }
}
