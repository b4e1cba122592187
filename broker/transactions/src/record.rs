//! Kafka's records in `__transaction_state`: keys begin with the record's type, values with their
//! version.

use std::collections::BTreeSet;

use bytes::Bytes;
use protocol::messages::transaction_log_value::PartitionsSchema;
use protocol::messages::{TransactionLogKey, TransactionLogValue};
use protocol::{DecodeError, Decoder, EncodeError, Encoder, Message, Str};
use thiserror::Error;

use crate::transaction::{Producer, State, TopicPartition, Transaction};
use crate::version::TransactionVersion;

/// Value version written at every feature level. All brokers with transactions can read it.
const VALUE_VERSION: i16 = 1;

/// A key and a value; no value is a tombstone.
pub type KeyValue = (Bytes, Option<Bytes>);

/// A decoded record.
#[derive(Debug, PartialEq)]
pub enum Entry {
    /// The new state of a transactional id, or its removal.
    Id { transactional_id: Str, transaction: Option<Transaction> },
    /// A type of record that Kafka 4.3 does not know.
    Other(i16),
}

/// Error decoding a record.
#[derive(Debug, Error)]
pub enum EntryError {
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A state that Kafka never writes.
    #[error("unknown state {0} of a transaction")]
    State(i8),
}

/// Reads a record.
///
/// # Errors
/// If the record is not in Kafka's format.
pub fn decode(key: &Bytes, value: Option<&Bytes>) -> Result<Entry, EntryError> {
    let mut d = Decoder::new(key.clone());
    let kind = d.i16()?;
    if kind != TransactionLogKey::RECORD_TYPE {
        return Ok(Entry::Other(kind));
    }
    let key = TransactionLogKey::decode(&mut d, 0)?;
    let transaction = value.map(decode_value).transpose()?;
    Ok(Entry::Id { transactional_id: Str::copy(&key.transactional_id), transaction })
}

fn decode_value(value: &Bytes) -> Result<Transaction, EntryError> {
    let mut d = Decoder::new(value.clone());
    let version = d.i16()?;
    let value = TransactionLogValue::decode(&mut d, version)?;
    let status = value.transaction_status;
    let mut partitions = BTreeSet::new();
    for entry in value.transaction_partitions.iter().flatten() {
        let topic = Str::copy(&entry.topic);
        partitions.extend(entry.partition_ids.iter().map(|index| (topic.clone(), *index)));
    }
    Ok(Transaction {
        producer: Producer { id: value.producer_id, epoch: value.producer_epoch },
        previous_producer_id: non_negative(value.previous_producer_id),
        next_producer_id: non_negative(value.next_producer_id),
        last_epoch: None,
        timeout_ms: value.transaction_timeout_ms,
        state: State::from_id(status).ok_or(EntryError::State(status))?,
        partitions,
        started_ms: non_negative(value.transaction_start_timestamp_ms),
        updated_ms: value.transaction_last_update_timestamp_ms,
        version: TransactionVersion(value.client_transaction_version),
    })
}

/// Maps Kafka's -1 sentinel to `None`.
fn non_negative(value: i64) -> Option<i64> {
    Some(value).filter(|value| *value >= 0)
}

/// Encodes the record or tombstone of a transactional id.
///
/// # Errors
/// If a name is too long for Kafka's format.
pub fn encode(
    transactional_id: &Str,
    transaction: Option<&Transaction>,
) -> Result<KeyValue, EncodeError> {
    let key = TransactionLogKey { transactional_id: transactional_id.clone() };
    let key = prefixed(TransactionLogKey::RECORD_TYPE, &key, 0)?;
    let value =
        transaction.map(|transaction| prefixed(VALUE_VERSION, &value(transaction), VALUE_VERSION));
    Ok((key, value.transpose()?))
}

fn value(transaction: &Transaction) -> TransactionLogValue {
    let partitions = || {
        let topics = by_topic(&transaction.partitions).into_iter();
        topics.map(|(topic, partition_ids)| PartitionsSchema { topic, partition_ids }).collect()
    };
    TransactionLogValue {
        producer_id: transaction.producer.id,
        previous_producer_id: transaction.previous_producer_id.unwrap_or(-1),
        next_producer_id: transaction.next_producer_id.unwrap_or(-1),
        producer_epoch: transaction.producer.epoch,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state.id(),
        transaction_partitions: (transaction.state != State::Empty).then(partitions),
        transaction_last_update_timestamp_ms: transaction.updated_ms,
        transaction_start_timestamp_ms: transaction.started_ms.unwrap_or(-1),
        client_transaction_version: transaction.version.0,
        ..TransactionLogValue::default()
    }
}

fn prefixed<M: Message>(head: i16, message: &M, version: i16) -> Result<Bytes, EncodeError> {
    let mut e = Encoder::new();
    e.i16(head);
    message.encode(&mut e, version)?;
    e.finish_bytes()
}

/// Groups sorted partitions by topic, as Kafka's messages do.
pub fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> Vec<(Str, Vec<i32>)> {
    let mut topics: Vec<(Str, Vec<i32>)> = Vec::new();
    for (topic, index) in partitions {
        match topics.last_mut() {
            Some((last, indexes)) if last == topic => indexes.push(*index),
            _ => topics.push((topic.clone(), vec![*index])),
        }
    }
    topics
}

#[cfg(test)]
mod tests;
