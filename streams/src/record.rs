//! Records in a topology.

use crate::Value;
use bytes::Bytes;
use protocol::Str;
use std::sync::Arc;

/// Record headers, in order; names may repeat.
pub type Headers = Arc<[(Str, Option<Bytes>)]>;

/// A record between two processors.
///
/// In a stream, a record is an event and `old` is null. In a table, it is a row change from `old`
/// to `value`, where null means no row.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Record {
    pub key: Value,
    pub value: Value,
    pub old: Value,
    /// Milliseconds since 1970; -1 when the producer gave none.
    pub timestamp_ms: i64,
    pub headers: Headers,
}

/// Source position of the current record, inherited by the records derived from it.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Origin {
    pub topic: Str,
    pub partition: i32,
    pub offset: i64,
}
