//! `width_bucket`, which assigns a value to a bucket of a histogram.

use sql_types::{Datum, Error, Result, SqlState};

use crate::functions::{FLOAT8, INT4, NUMERIC};
use crate::table::Category;
use crate::{Args, Param};

pub(super) fn register(category: &mut Category) {
    category
        .add(
            "width_bucket",
            "Returns the number of a value's bucket, given two bounds and a number of equal \
             buckets between them, or a sorted array of lower bounds.",
        )
        .example("width_bucket(5.35, 0, 10, 5)", "3")
        .scalar(&[FLOAT8, FLOAT8, FLOAT8, INT4], INT4, float_bucket)
        .scalar(&[NUMERIC, NUMERIC, NUMERIC, INT4], INT4, numeric_bucket)
        .scalar(&[Param::AnyCompatible, Param::AnyCompatibleArray], INT4, array_bucket);
}

fn float_bucket(args: Args<'_>) -> Result<Datum> {
    let value = args[0].as_float8()?;
    let start = args[1].as_float8()?;
    let end = args[2].as_float8()?;
    let is_valid = !value.is_nan() && start.is_finite() && end.is_finite();
    equal_width_bucket(args, is_valid, &|count| {
        let bucket = f64::from(count) * (value - start) / (end - start) + 1.0;
        if bucket.is_finite() {
            return Ok(bucket as i64);
        }
        // PostgreSQL 15 returns -2147483648 here. The differences of halves cannot overflow.
        let fraction = (value / 2.0 - start / 2.0) / (end / 2.0 - start / 2.0);
        Ok(((f64::from(count) * fraction) as i64 + 1).min(count.into()))
    })
}

fn numeric_bucket(args: Args<'_>) -> Result<Datum> {
    let value = args[0].as_numeric()?;
    let start = args[1].as_numeric()?;
    let end = args[2].as_numeric()?;
    let is_valid = !value.is_nan() && start.is_finite() && end.is_finite();
    equal_width_bucket(args, is_valid, &|count| {
        let position = value.checked_sub(start)?.checked_mul(&i64::from(count).into())?;
        Ok(position.checked_div(&end.checked_sub(start)?)?.floor()?.to_i64()? + 1)
    })
}

/// Handles a value outside the bounds, and calls `inner_bucket` with the count for any other.
fn equal_width_bucket(
    args: Args<'_>,
    is_valid: bool,
    inner_bucket: &dyn Fn(i32) -> Result<i64>,
) -> Result<Datum> {
    let invalid =
        |message: &str| Err(Error::new(SqlState::InvalidArgumentForWidthBucketFunction, message));
    let value = args[0];
    let start = args[1];
    let end = args[2];
    let count = args[3].as_int4()?;
    let direction = start.sql_cmp(end);
    if count <= 0 {
        return invalid("count must be greater than zero");
    }
    if !is_valid {
        return invalid("the operand cannot be NaN, and the bounds must be finite");
    }
    if direction.is_eq() {
        return invalid("lower bound cannot equal upper bound");
    }
    let bucket = if value.sql_cmp(start) == direction {
        0
    } else if value.sql_cmp(end) == direction {
        inner_bucket(count)?
    } else {
        i64::from(count) + 1
    };
    i32::try_from(bucket).map(Datum::Int4).map_err(|_| Error::out_of_range("integer"))
}

fn array_bucket(args: Args<'_>) -> Result<Datum> {
    let bounds = args[1].as_array()?;
    if bounds.iter().any(Datum::is_null) {
        let message = "thresholds array must not contain NULLs";
        return Err(Error::new(SqlState::NullValueNotAllowed, message));
    }
    // Unlike `partition_point`, this search has PostgreSQL's result for an unsorted array too.
    let mut low = 0;
    let mut high = bounds.len();
    while low < high {
        let middle = low.midpoint(high);
        if args[0].sql_cmp(&bounds[middle]).is_lt() {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    i32::try_from(low).map(Datum::Int4).map_err(|_| Error::out_of_range("integer"))
}
