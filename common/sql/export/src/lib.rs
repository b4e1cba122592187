//! Writes the rows of a query as CSV or JSON.
//!
//! The writers have no I/O. They append each row to a string, which the caller sends and clears, so
//! an export of any size needs constant memory.
//!
//! # Invariants
//!
//! - Numbers keep every digit, null differs from empty text, and no column is omitted.
//! - A row that fails leaves the output unchanged.

#![doc(hidden)]

mod csv;
mod json;
#[cfg(test)]
mod tests;

pub use csv::CsvWriter;
pub use json::JsonWriter;

/// Runs `write`, and removes what it has appended if it fails.
fn write_atomically(
    out: &mut String,
    write: impl FnOnce(&mut String) -> sql_types::Result<()>,
) -> sql_types::Result<()> {
    let start = out.len();
    write(out).inspect_err(|_| out.truncate(start))
}
