//! Arithmetic on floats, which fails where finite operands overflow or underflow.
//!
//! The operators compute with doubles. Rounding that result to a `real` gives the same value as
//! computing with `real`s, because a double has more than twice as many bits.

use sql_types::float::{self, overflow, underflow};
use sql_types::{Datum, Error, Result};

use crate::Args;

pub(super) fn add(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left + right, false)
}

pub(super) fn subtract(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left - right, false)
}

pub(super) fn multiply(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left * right, left != 0.0 && right != 0.0)
}

pub(super) fn divide(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    if right == 0.0 && !left.is_nan() {
        return Err(Error::division_by_zero());
    }
    narrow(args, left / right, left != 0.0)
}

pub(super) fn negate(args: Args<'_>) -> Result<Datum> {
    narrow(args, -widen(args[0])?, false)
}

pub(super) fn abs(args: Args<'_>) -> Result<Datum> {
    narrow(args, widen(args[0])?.abs(), false)
}

pub(super) fn power(args: Args<'_>) -> Result<Datum> {
    let (base, exponent) = operands(args)?;
    float::check_power(base == 0.0 && exponent < 0.0, base < 0.0 && exponent.floor() < exponent)?;
    narrow(args, base.powf(exponent), base != 0.0)
}

pub(super) fn exp(args: Args<'_>) -> Result<Datum> {
    narrow(args, args[0].as_float8()?.exp(), true)
}

pub(super) fn sqrt(args: Args<'_>) -> Result<Datum> {
    let value = args[0].as_float8()?;
    float::check_square_root(value < 0.0)?;
    Ok(Datum::Float8(value.sqrt()))
}

pub(super) fn logarithm(args: Args<'_>, apply: fn(f64) -> f64) -> Result<Datum> {
    let value = args[0].as_float8()?;
    float::check_logarithm(value < 0.0, value == 0.0)?;
    Ok(Datum::Float8(apply(value)))
}

/// Returns -1, 0 or 1. The sign of NaN is 0.
pub(super) fn sign(value: f64) -> f64 {
    if value == 0.0 || value.is_nan() { 0.0 } else { value.signum() }
}

#[inline]
fn widen(value: &Datum) -> Result<f64> {
    match value {
        Datum::Float4(value) => Ok(f64::from(*value)),
        other => other.as_float8(),
    }
}

#[inline]
fn operands(args: Args<'_>) -> Result<(f64, f64)> {
    Ok((widen(args[0])?, widen(args[1])?))
}

/// Converts a result to the type of the widest argument, and checks its range.
///
/// `is_nonzero` states that the exact result is not zero if the arguments are finite.
#[inline]
pub(super) fn narrow(args: Args<'_>, result: f64, is_nonzero: bool) -> Result<Datum> {
    let is_real = args.iter().all(|value| matches!(value, Datum::Float4(_)));
    let result = if is_real { f64::from(result as f32) } else { result };
    let is_out_of_range = result.is_infinite() || (result == 0.0 && is_nonzero);
    if is_out_of_range && args.iter().all(|value| widen(value).is_ok_and(f64::is_finite)) {
        return Err(if result == 0.0 { underflow() } else { overflow() });
    }
    Ok(if is_real { Datum::Float4(result as f32) } else { Datum::Float8(result) })
}
