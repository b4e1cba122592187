//! Serialized records, as they are read from and written to topics.

use bytes::Bytes;
use protocol::Str;

/// Name of the header that identifies duplicates in repartition topics.
pub const ORIGIN_HEADER: &str = "vltava.origin";

/// A record of an input partition.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Input {
    pub topic: Str,
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since 1970, -1 for none.
    pub timestamp_ms: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Str, Option<Bytes>)>,
}

impl Input {
    /// Placeholder input for wall-clock timers.
    pub(crate) fn none() -> Input {
        Input { partition: -1, offset: -1, timestamp_ms: -1, ..Input::default() }
    }

    pub(crate) fn bytes(&self) -> usize {
        record_bytes(&self.key, &self.value, &self.headers)
    }
}

#[inline]
pub(crate) fn record_bytes(
    key: &Option<Bytes>,
    value: &Option<Bytes>,
    headers: &[(Str, Option<Bytes>)],
) -> usize {
    let length = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers = headers.iter().map(|(name, value)| name.len() + length(value));
    length(key) + length(value) + headers.sum::<usize>()
}

/// A record to send.
#[derive(Clone, Debug, PartialEq)]
pub struct Output {
    pub topic: Str,
    /// `None` partitions by the key's murmur2 hash, as in Kafka.
    pub partition: Option<i32>,
    pub timestamp_ms: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Str, Option<Bytes>)>,
}

impl Output {
    pub(crate) fn bytes(&self) -> usize {
        self.key.as_ref().map_or(0, Bytes::len) + self.value.as_ref().map_or(0, Bytes::len)
    }
}
