//! Task inputs and outputs.

use bytes::Bytes;
use protocol::Str;
use std::fmt;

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

/// A record that could not be processed, for the error handler.
#[derive(Clone, Debug, PartialEq)]
pub struct Failure {
    /// The step that failed.
    pub step: Str,
    pub message: String,
    pub input: Input,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Failure { step, message, input: Input { topic, partition, offset, .. } } = self;
        if *offset < 0 {
            return write!(f, "the step `{step}` fails without a record: {message}");
        }
        write!(
            f,
            "the record at offset {offset} of partition {partition} of the topic `{topic}` fails in the step `{step}`: {message}"
        )
    }
}

/// Counts since the task began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TaskCounters {
    /// Input records consumed.
    pub processed: u64,
    /// Records emitted, excluding changelogs.
    pub emitted: u64,
    /// Records that could not be processed.
    pub failed: u64,
    /// Records dropped because their key or value was missing.
    pub dropped: u64,
    /// Duplicate records, resent after a crash.
    pub duplicates: u64,
    pub commits: u64,
}

/// Committed record counts of an app. Unlike [`TaskCounters`], they exclude internal topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct RecordCounts {
    /// Records read from source topics, excluding global tables.
    pub read: u64,
    /// Results sent to output topics.
    pub written: u64,
    /// Records that reached a step after their window had closed.
    pub late: u64,
}

impl std::ops::AddAssign for RecordCounts {
    fn add_assign(&mut self, other: RecordCounts) {
        self.read += other.read;
        self.written += other.written;
        self.late += other.late;
    }
}
