//! `generate_series` for numbers.

use std::cmp::Ordering;
use std::iter;

use sql_types::{Datum, Error, Numeric, Result, SqlState};

use crate::functions::{INT4, INT8, NUMERIC};
use crate::table::Category;
use crate::{Args, Rows};

pub(super) fn register(category: &mut Category) {
    category
        .add(
            "generate_series",
            "Returns the numbers from a start to an end, in steps of 1 or as given.",
        )
        .example("generate_series(1, 7, 3)", "1, 4, 7")
        .set(&[INT4, INT4], INT4, integers)
        .set(&[INT4, INT4, INT4], INT4, integers)
        .set(&[INT8, INT8], INT8, integers)
        .set(&[INT8, INT8, INT8], INT8, integers)
        .set(&[NUMERIC, NUMERIC], NUMERIC, numerics)
        .set(&[NUMERIC, NUMERIC, NUMERIC], NUMERIC, numerics);
}

fn integers(args: Args<'_>) -> Result<Rows> {
    let start = args[0].as_integer()?;
    let end = args[1].as_integer()?;
    let step = args.get(2).map_or(Ok(1), |step| step.as_integer())?;
    let past_end = direction(step.cmp(&0))?;
    let is_int4 = matches!(args[0], Datum::Int4(_));
    let values = iter::successors(Some(start), move |value| value.checked_add(step))
        .take_while(move |value| value.cmp(&end) != past_end)
        .map(move |value| Ok(if is_int4 { Datum::Int4(value as i32) } else { Datum::Int8(value) }));
    Ok(Box::new(values))
}

fn numerics(args: Args<'_>) -> Result<Rows> {
    let start = args[0].as_numeric()?.clone();
    let end = args[1].as_numeric()?.clone();
    let step = args.get(2).map_or(Ok(Numeric::ONE), |step| step.as_numeric().cloned())?;
    if !(start.is_finite() && end.is_finite() && step.is_finite()) {
        let message = "the start, the end and the step of a series must be finite";
        return Err(Error::new(SqlState::InvalidParameterValue, message));
    }
    let past_end = direction(step.sql_cmp(&Numeric::ZERO))?;
    // A value that overflows the type is also past the end.
    let values = iter::successors(Some(start), move |value| value.checked_add(&step).ok())
        .take_while(move |value| value.sql_cmp(&end) != past_end)
        .map(|value| Ok(Datum::Numeric(value)));
    Ok(Box::new(values))
}

/// Returns the sign of a step, which must not be zero.
fn direction(sign: Ordering) -> Result<Ordering> {
    if sign.is_eq() {
        return Err(Error::new(SqlState::InvalidParameterValue, "step size cannot equal zero"));
    }
    Ok(sign)
}
