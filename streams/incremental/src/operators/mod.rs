//! The operators. Each module has the function that plans its part of a logical plan.

pub(crate) mod aggregate;
pub(crate) mod expand;
mod expiry;
pub(crate) mod join;
pub(crate) mod map;
pub(crate) mod now_filter;
pub(crate) mod on_close;
pub(crate) mod over;
mod partitions;
pub(crate) mod session;
pub(crate) mod sink;
pub(crate) mod source;
pub(crate) mod time_window;
pub(crate) mod top_n;
pub(crate) mod union;
pub(crate) mod values;

use sql_types::{Datum, Timestamp, Type};

/// Returns a time as a value of `ty`, which is `timestamp` or `timestamptz`.
#[inline]
fn time_datum(ty: &Type, time: Timestamp) -> Datum {
    if matches!(ty, Type::TimestampTz) { Datum::TimestampTz(time) } else { Datum::Timestamp(time) }
}
