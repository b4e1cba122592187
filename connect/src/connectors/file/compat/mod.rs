//! Deprecated items of release 0.1.

#![allow(deprecated)]

#[deprecated(since = "0.2.0", note = "use `connect::connectors::file::text_reader`")]
pub mod reader;
