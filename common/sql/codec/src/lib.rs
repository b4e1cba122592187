//! Conversion between records and rows, for views and queries.
//!
//! - [`SourceDecoder`] turns a record into rows, and [`SinkEncoder`] a row into a record. Each is
//!   created once for an app and cloned for each task, or created once for a query's scan.
//! - [`RegistryCatalog`] describes topics by their registered schemas.
//! - [`with_record_columns`] and [`raw_relation`] add the columns that queries have for any topic.
//!
//! JSON and CSV are converted directly. Avro and Protobuf use Connect's encodings and data model,
//! so a field has the same logical type here as in a connector. Protobuf has no null array, so a
//! sink writes an empty one.
//!
//! # Invariants
//!
//! - Decoding and encoding do no I/O. The caller first awaits the [`Requests`] of a topic, so an
//!   unavailable registry delays an app or fails a query, but never fails a record.
//! - A value that does not fit its column is an error that names the column. It is never null.
//! - The meaning of a value is never guessed: a number is a time only if a schema or an option
//!   gives its unit, and a date in text must begin with its year.
//! - An error contains record data only in [`Error::value`].

#![doc(hidden)]

mod catalog;
mod connect;
mod csv;
mod json;
mod logical;
mod options;
mod recent;
mod record;
mod record_columns;
mod registry;
mod scalar;
mod sink;
mod source;
#[cfg(test)]
mod tests;

use std::fmt;

pub use connect_formats::registry::Fetch;
use sql_types::{Error, SqlState};

pub use self::catalog::RegistryCatalog;
pub use self::record::{Headers, Record, Slice};
pub use self::record_columns::{raw_relation, with_record_columns};
pub use self::registry::{Registry, Request, Requests, Schemas};
pub use self::sink::{Encoded, Sink, SinkEncoder};
pub use self::source::{Decoded, RowBuffer, SourceDecoder};

#[cold]
fn invalid_data(message: impl fmt::Display) -> Error {
    Error::new(SqlState::DataException, message.to_string())
}

/// Puts the subject of an error, such as `column "id"`, before its message.
#[cold]
fn within(subject: impl fmt::Display, error: Error) -> Error {
    let mut outer = Error::new(error.state(), format!("{subject}: {}", error.message()));
    if let Some(hint) = error.hint() {
        outer = outer.with_hint(hint);
    }
    if let Some(value) = error.value() {
        outer = outer.with_value(value);
    }
    outer.at(error.location())
}

#[cold]
fn in_column(name: &str, error: Error) -> Error {
    within(format_args!("column \"{name}\""), error)
}

#[cold]
fn in_field(name: &str, error: Error) -> Error {
    within(format_args!("field \"{name}\""), error)
}
