//! What the tasks of a foreign-key join send to each other.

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
    /// The partition of the row's task, which need not be the one that our partitioner gives its key; -1 if it is not known.
    pub partition: i32,
    /// Of the row's value when it subscribed.
    pub hash: u128,
}

/// 0 for a row that was deleted.
pub(super) fn hash(format: &Format, value: &Value) -> Result<u128, ProcessError> {
    Ok(format.write(value)?.map_or(0, |bytes| xxhash_rust::xxh3::xxh3_128(&bytes)))
}

/// What the task of the foreign key is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Instruction {
    Unsubscribe = 0,
    /// And respond that there is no right row.
    UnsubscribeAndRespond = 1,
    /// And respond with the right row, or that there is none.
    SubscribeAndRespond = 2,
    /// And respond with the right row, or that there is none unless the left row has no result anyway.
    Subscribe = 3,
}

/// From a left row to the task of its foreign key, which is the record's key.
pub(super) struct Subscription {
    pub subscriber: Subscriber,
    pub instruction: Instruction,
    pub left_key: Bytes,
}

/// Back to the left row, whose key is the record's.
pub(super) struct Response {
    pub subscriber: Subscriber,
    pub right: RightRow,
}

#[derive(Clone)]
pub(super) enum RightRow {
    Present(Bytes),
    /// The result is emitted, or deleted.
    Absent,
    /// The result is deleted if there is one. Kafka sends nothing here, and so keeps an old result for ever when the response that should
    /// have deleted it was for a left value that has changed since.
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
            all.into_iter().find(|known| *known as u8 == byte).ok_or_else(unreadable)?;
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

    /// The partition that a record with a response goes to.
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
