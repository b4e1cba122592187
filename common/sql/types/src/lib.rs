//! SQL's types and values, with PostgreSQL's semantics and text formats.
//!
//! A [`Datum`] is a value of a [`Type`]. [`text`] converts values from and to text, [`row`] stores
//! them exactly, and [`key`] encodes them so that bytes compare as the values do. This crate has no
//! I/O.
//!
//! # Invariants
//!
//! - An operation gives PostgreSQL's result, or an [`Error`] with PostgreSQL's [`SqlState`]. Where
//!   a value is beyond our limits, it fails with [`SqlState::FeatureNotSupported`] or
//!   [`SqlState::ProgramLimitExceeded`]. No input causes a panic.
//! - The collation is `C.UTF-8`: text is ordered by code point, and case follows Unicode.
//! - `==` on values means that they are identical, so `1.0` differs from `1.00`. SQL's comparison
//!   is `sql_cmp`.

#![doc(hidden)]

pub mod datetime;
mod datum;
mod error;
pub mod float;
pub mod jsonb;
pub mod key;
pub mod numeric;
mod oid;
mod order;
pub mod row;
#[cfg(test)]
mod samples;
pub mod text;
mod ty;
mod uuid;

pub use datetime::{Date, Interval, Time, Timestamp, Zone};
pub use datum::{Datum, MAX_VALUE_BYTES, Object, Text};
pub use error::{Error, Location, Result, SqlState};
pub use jsonb::Jsonb;
pub use numeric::Numeric;
pub use order::Order;
pub use ty::{Field, Modifier, ObjectKind, Type};
pub use uuid::Uuid;
