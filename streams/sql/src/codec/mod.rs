//! Conversion between records and rows.
//!
//! - [`SourceDecoder`] turns a record into rows, and [`SinkEncoder`] a row into a record. Each is
//!   created once for an app, and cloned for each task.
//! - [`RegistryCatalog`] describes topics by their registered schemas.
//!
//! JSON and CSV are converted directly. Avro and Protobuf use Connect's encodings and data model,
//! so a field has the same logical type here as in a connector. Protobuf has no null array, so a
//! sink writes an empty one.
//!
//! # Invariants
//!
//! - Decoding and encoding do no I/O. The worker first awaits [`streams::Format::fetch`] on the
//!   [`Formats`] of a topic, so an unavailable registry delays records but never fails one.
//! - A value that does not fit its column is an error that names the column. It is never null.
//! - The meaning of a value is never guessed: a number is a time only if a schema or an option
//!   gives its unit, and a date in text must begin with its year.
//! - An error contains record data only in [`Error::value`].

mod catalog;
mod connect;
mod csv;
mod json;
mod logical;
mod options;
mod recent;
mod registry;
mod scalar;
mod sink;
mod source;
#[cfg(test)]
mod tests;

use std::fmt;

use sql_types::{Error, SqlState};

pub use self::catalog::RegistryCatalog;
pub use self::registry::{Registry, Schemas};
pub use self::sink::{Encoded, SinkEncoder};
pub use self::source::{Decoded, SourceDecoder};

/// The formats of a topic's node in a topology. They fetch schemas, and leave the bytes unchanged.
#[derive(Clone, Debug)]
pub struct Formats {
    pub key: streams::Format,
    pub value: streams::Format,
}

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
