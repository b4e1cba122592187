//! Checked arithmetic on integers.
//!
//! Each function serves all sizes: it computes with 64 bits, and its result has the type of its
//! widest argument.

use sql_types::{Datum, Error, Result};

use crate::Args;

pub(super) fn add(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left.checked_add(right))
}

pub(super) fn subtract(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left.checked_sub(right))
}

pub(super) fn multiply(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, left.checked_mul(right))
}

pub(super) fn divide(args: Args<'_>) -> Result<Datum> {
    match operands(args)? {
        (_, 0) => Err(Error::division_by_zero()),
        (left, right) => narrow(args, left.checked_div(right)),
    }
}

pub(super) fn remainder(args: Args<'_>) -> Result<Datum> {
    match operands(args)? {
        (_, 0) => Err(Error::division_by_zero()),
        (left, right) => narrow(args, Some(left.wrapping_rem(right))),
    }
}

pub(super) fn negate(args: Args<'_>) -> Result<Datum> {
    narrow(args, args[0].as_integer()?.checked_neg())
}

pub(super) fn abs(args: Args<'_>) -> Result<Datum> {
    narrow(args, args[0].as_integer()?.checked_abs())
}

pub(super) fn gcd(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    narrow(args, euclid(left.unsigned_abs(), right.unsigned_abs()).try_into().ok())
}

pub(super) fn lcm(args: Args<'_>) -> Result<Datum> {
    let (left, right) = operands(args)?;
    let (left, right) = (left.unsigned_abs(), right.unsigned_abs());
    let factor = left.checked_div(euclid(left, right)).unwrap_or(0);
    narrow(args, factor.checked_mul(right).and_then(|multiple| multiple.try_into().ok()))
}

fn euclid(mut left: u64, mut right: u64) -> u64 {
    while right != 0 {
        (left, right) = (right, left % right);
    }
    left
}

#[inline]
pub(super) fn operands(args: Args<'_>) -> Result<(i64, i64)> {
    Ok((args[0].as_integer()?, args[1].as_integer()?))
}

/// Converts a result, which is `None` after an overflow, to the type of the widest argument.
#[inline]
pub(super) fn narrow(args: Args<'_>, result: Option<i64>) -> Result<Datum> {
    match args.values {
        [Datum::Int8(_), ..] | [_, Datum::Int8(_)] => {
            result.map(Datum::Int8).ok_or_else(|| Error::out_of_range("bigint"))
        }
        [Datum::Int4(_), ..] | [_, Datum::Int4(_)] => {
            let result = result.and_then(|value| i32::try_from(value).ok());
            result.map(Datum::Int4).ok_or_else(|| Error::out_of_range("integer"))
        }
        _ => {
            let result = result.and_then(|value| i16::try_from(value).ok());
            result.map(Datum::Int2).ok_or_else(|| Error::out_of_range("smallint"))
        }
    }
}
