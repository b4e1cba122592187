//! Arithmetic operators and mathematical functions.

mod bits;
mod buckets;
mod floats;
mod functions;
mod integers;
mod operators;
mod series;
mod trigonometry;

use sql_types::{Datum, Numeric, Result};

use crate::Args;
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    operators::register(category);
    bits::register(category);
    functions::register(category);
    buckets::register(category);
    trigonometry::register(category);
    series::register(category);
}

fn unary_numeric(args: Args<'_>, apply: fn(&Numeric) -> Result<Numeric>) -> Result<Datum> {
    apply(args[0].as_numeric()?).map(Datum::Numeric)
}

#[inline]
fn binary_numeric(
    args: Args<'_>,
    apply: fn(&Numeric, &Numeric) -> Result<Numeric>,
) -> Result<Datum> {
    apply(args[0].as_numeric()?, args[1].as_numeric()?).map(Datum::Numeric)
}

/// Applies a function that is defined for every double.
fn total_float(args: Args<'_>, apply: fn(f64) -> f64) -> Result<Datum> {
    Ok(Datum::Float8(apply(args[0].as_float8()?)))
}

fn partial_float(args: Args<'_>, apply: fn(f64) -> Result<f64>) -> Result<Datum> {
    apply(args[0].as_float8()?).map(Datum::Float8)
}
