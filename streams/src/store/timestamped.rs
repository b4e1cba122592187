//! The encoding of values in the engine.

use super::StoreError;
use bytes::{Buf, BufMut, Bytes, BytesMut};

/// Stored values start with a big-endian millisecond timestamp, as in Kafka's timestamped stores.
const TIMESTAMP_BYTES: usize = 8;

/// Encodes a value for the engine.
pub(crate) fn stored(value: &[u8], timestamp_ms: i64) -> Bytes {
    let mut out = BytesMut::with_capacity(TIMESTAMP_BYTES + value.len());
    out.put_i64(timestamp_ms);
    out.put_slice(value);
    out.freeze()
}

/// The reverse of [`stored`].
pub(crate) fn split(store: &str, mut stored: Bytes) -> Result<(Bytes, i64), StoreError> {
    let timestamp_ms = stored.try_get_i64().map_err(|_| StoreError::Corrupt {
        store: store.to_owned(),
        reason: format!("a value has less than {TIMESTAMP_BYTES} bytes"),
    })?;
    Ok((stored, timestamp_ms))
}
