//! Messages between the tasks of a foreign-key join.

use crate::processor::ProcessError;
use crate::record::Record;
use crate::{Format, Value};
use bytes::{Buf, BufMut, Bytes, BytesMut};

/// The first byte of every message.
const VERSION: u8 = 0;
/// The version, the partition, the hash and one more byte.
const HEAD_BYTES: usize = 1 + size_of::<i32>() + size_of::<u128>() + 1;

/// The left row that a message is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Subscriber {
    /// Partition of the row's task, or -1 if unknown. May differ from the default partitioner's
    /// choice.
    pub partition: i32,
    /// Hash of the row's value at subscription time.
    pub hash: u128,
}

/// Returns 0 for a deleted row. Logical types are ignored, because a row that subscribed without
/// them can have them when it is read again.
pub(super) fn hash(format: &Format, value: &Value) -> Result<u128, ProcessError> {
    let raw = value.clone().into_raw_key();
    Ok(format.write(&raw)?.map_or(0, |bytes| xxhash_rust::xxh3::xxh3_128(&bytes)))
}

/// Instruction for the task that owns the foreign key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Instruction {
    Unsubscribe = 0,
    /// Unsubscribe and respond that the right row is absent.
    UnsubscribeAndRespond = 1,
    /// Subscribe and respond with the right row or its absence.
    SubscribeAndRespond = 2,
    /// Subscribe and respond with the right row. Its absence matters only if the left row has a
    /// result.
    Subscribe = 3,
}

/// Message from a left row, keyed by its foreign key.
pub(super) struct Subscription {
    pub subscriber: Subscriber,
    pub instruction: Instruction,
    pub left_key: Bytes,
}

/// Reply to a left row, keyed by that row's key.
pub(super) struct Response {
    pub subscriber: Subscriber,
    pub right: RightRow,
}

#[derive(Clone)]
pub(super) enum RightRow {
    Present(Bytes),
    /// The result is emitted, or deleted.
    Absent,
    /// Deletes the result if there is one. Kafka sends nothing here, so it keeps a stale result
    /// indefinitely if the deleting response was for an outdated left value.
    StillAbsent,
}

impl Subscription {
    pub(super) fn write(&self) -> Bytes {
        write(self.subscriber, self.instruction as u8, &self.left_key)
    }

    pub(super) fn read(message: &Value) -> Result<Subscription, ProcessError> {
        use Instruction::{Subscribe, SubscribeAndRespond, Unsubscribe, UnsubscribeAndRespond};
        let (subscriber, byte, left_key) = read(message).ok_or_else(unreadable)?;
        let all = [Unsubscribe, UnsubscribeAndRespond, SubscribeAndRespond, Subscribe];
        let instruction =
            all.into_iter().find(|candidate| *candidate as u8 == byte).ok_or_else(unreadable)?;
        Ok(Subscription { subscriber, instruction, left_key })
    }
}

impl Response {
    pub(super) fn write(&self) -> Bytes {
        match &self.right {
            RightRow::Absent => write(self.subscriber, 0, &[]),
            RightRow::Present(value) => write(self.subscriber, 1, value),
            RightRow::StillAbsent => write(self.subscriber, 2, &[]),
        }
    }

    pub(super) fn read(message: &Value) -> Result<Response, ProcessError> {
        let (subscriber, right) = match read(message) {
            Some((subscriber, 0, _)) => (subscriber, RightRow::Absent),
            Some((subscriber, 1, value)) => (subscriber, RightRow::Present(value)),
            Some((subscriber, 2, _)) => (subscriber, RightRow::StillAbsent),
            _ => return Err(unreadable()),
        };
        Ok(Response { subscriber, right })
    }

    /// Returns the destination partition of a response record.
    pub(super) fn partition(record: &Record) -> Option<i32> {
        Some(read(&record.value)?.0.partition).filter(|partition| *partition >= 0)
    }
}

fn write(subscriber: Subscriber, byte: u8, rest: &[u8]) -> Bytes {
    let mut out = BytesMut::with_capacity(HEAD_BYTES + rest.len());
    out.put_u8(VERSION);
    out.put_i32(subscriber.partition);
    out.put_u128(subscriber.hash);
    out.put_u8(byte);
    out.put_slice(rest);
    out.freeze()
}

fn read(message: &Value) -> Option<(Subscriber, u8, Bytes)> {
    let Value::Bytes(bytes) = message else { return None };
    let mut rest = bytes.clone();
    rest.try_get_u8().ok().filter(|version| *version == VERSION)?;
    let subscriber =
        Subscriber { partition: rest.try_get_i32().ok()?, hash: rest.try_get_u128().ok()? };
    Some((subscriber, rest.try_get_u8().ok()?, rest))
}

fn unreadable() -> ProcessError {
    ProcessError::Record("it is not a foreign-key join message of this release".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Serde, Type};

    #[test]
    fn row_keeps_its_hash_when_it_gains_logical_types() {
        let row = Bytes::from_static(
            br#"{"payload":1,"schema":{"name":"io.debezium.time.Date","type":"int32"}}"#,
        );
        let format = Format::for_values(&Type::Dyn);
        let typed = format.read(Some(&row)).unwrap();
        assert_ne!(typed, Serde::Json.read(Some(&row)).unwrap());
        assert_eq!(hash(&format, &typed).unwrap(), xxhash_rust::xxh3::xxh3_128(&row));
    }
}
