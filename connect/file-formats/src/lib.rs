//! The formats of the files that connectors write to object stores and HDFS, and read from them.
//!
//! * [`FileFormat`]: a format and its settings, parsed from a connector configuration. Creates
//!   writers and readers.
//! * [`FileWriter`]: turns values into the bytes of one file.
//! * [`FileReader`]: decodes one file into values, requesting byte ranges as needed.
//!
//! | [`FormatKind`] | a file is | needs |
//! |---|---|---|
//! | `Avro` | an object container file | values of one schema, or all without one |
//! | `Parquet` | row groups and a footer | values of one schema |
//! | `Json` | a line for each value, as `JsonConverter` writes it without schemas | |
//! | `Bytes` | each value, followed by a separator | bytes or strings |
//! | `Text` | a line for each value | strings |
//!
//! In Parquet the fields of a struct are the columns; any other value is the column `value`. Lists
//! and maps have the standard three levels. `Date`, `Time` and `Timestamp` are `DATE`,
//! `TIME(MILLIS)` and `TIMESTAMP(MILLIS)`. A decimal is a fixed-length `DECIMAL` of
//! [`decimal_precision`] digits.
//!
//! This crate must not depend on any store, the worker, or file naming.
//!
//! # Invariants
//! * Nothing here does I/O or looks at the clock.
//! * A rejected value leaves the file unchanged.
//! * [`FileWriter::size`] depends on the values alone, not on when bytes were taken.
//! * Files are untrusted: readers use bounded memory and report corruption as an error.
//! * Errors never contain record values.

mod avro;
mod compression;
mod config;
mod error;
mod format;
mod lines;
mod parquet;
mod reader;
mod writer;

pub use self::error::FileError;
pub use self::format::{FileFormat, FormatKind};
pub use self::parquet::decimal_precision;
pub use self::reader::{FileReader, Next};
pub use self::writer::FileWriter;
