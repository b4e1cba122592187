//! A value in a sorted collection: its sort key, a zero byte, and its JSON, which has no zero byte.

use crate::json::Numbers;
use crate::serdes::write_json;
use crate::{Serde, SerdeError, Value};
use bytes::Bytes;

/// Enough for most entries, such as a number that is ordered by time.
pub(super) const TYPICAL_BYTES: usize = 64;

pub(super) fn new(mut sort_key: Vec<u8>, value: &Value) -> Result<Bytes, SerdeError> {
    sort_key.push(0);
    write_json(value, Numbers::Exact, |json| sort_key.extend_from_slice(json))?;
    Ok(sort_key.into())
}

/// Returns the sort key, including the separator.
pub(super) fn sort_key(entry: &[u8]) -> &[u8] {
    entry.iter().rposition(|byte| *byte == 0).map_or(&[], |separator| &entry[..=separator])
}

pub(super) fn value(entry: &Bytes) -> Result<Value, SerdeError> {
    Serde::Json.read_with(Some(&entry.slice(sort_key(entry).len()..)), Numbers::Exact)
}
