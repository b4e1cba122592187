//! Parquet files. The `parquet` crate handles pages and the footer. This module shreds and
//! assembles rows.
//!
//! | | schema | rows and columns | row groups and the footer |
//! |---|---|---|---|
//! | writing | `plan`, `types` | `shred`, `column`, `decimal` | `writer`, `chunk` |
//! | reading | `interpret`, `hint`, `leaf` | `assemble`, `cursor` | `reader`, `footer`, `row_group` |
//!
//! The `parquet` crate trusts declared sizes, so `nesting`, `pages` and `delta` validate them
//! first.

mod assemble;
mod chunk;
mod column;
mod cursor;
mod decimal;
mod delta;
mod footer;
mod hint;
mod interpret;
mod leaf;
mod nesting;
mod pages;
mod plan;
mod reader;
mod row_group;
mod shred;
mod types;
mod writer;

pub use self::decimal::decimal_precision;
pub(crate) use self::plan::Plan;
pub(crate) use self::reader::Reader;
pub(crate) use self::writer::Writer;

const MAGIC: &[u8] = b"PAR1";

/// Footer key for the Avro schema, which preserves the names, versions and defaults that Parquet
/// cannot store.
const SCHEMA_KEY: &str = "connect.avro.schema";

/// Column name for non-struct values.
const VALUE_COLUMN: &str = "value";

const MAX_COLUMNS: usize = 10_000;
