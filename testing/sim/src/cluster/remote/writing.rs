//! An idempotent producer with optional transactions (version 2).

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::try_join_all;
use protocol::records::{BatchBuilder, Compression};
use protocol::{ErrorCode, Str, TopicPartition};
use streams::Output;
use transactions::{Answer, Producer, TRANSACTIONS_TOPIC, TransactionVersion};

use super::request::{ANSWER_MS, Header, code, of_transactions};
use super::{Brokers, CLIENT, Membership};
use crate::cluster::message::Message;
use crate::cluster::transaction_message::{Ask, TransactionMessage, Within};
use crate::cluster::{APP_PARTITIONS, OFFSETS_TOPIC};

/// First id of non-transactional producers, far from the ids that the controller allocates.
const PLAIN_IDS: i64 = 1 << 40;
/// Kept small so that faults occur between the records of one commit.
const BATCH_RECORDS: usize = 5;

pub(crate) struct Writer {
    brokers: Brokers,
    producer: Producer,
    transactional_id: Option<Str>,
    sequences: BTreeMap<TopicPartition, i32>,
}

impl Writer {
    pub(crate) fn plain(brokers: &Brokers) -> Writer {
        let id = PLAIN_IDS + brokers.0.borrow_mut().clients[CLIENT].id() as i64;
        let (producer, sequences) = (Producer { id, epoch: 0 }, BTreeMap::new());
        Writer { brokers: brokers.clone(), producer, transactional_id: None, sequences }
    }

    /// Fences the last producer with this id, and ends its transaction.
    pub(crate) async fn transactional(
        brokers: &Brokers,
        id: Str,
        timeout_ms: i32,
    ) -> Result<Writer, ErrorCode> {
        let mut writer = Writer { transactional_id: Some(id), ..Writer::plain(brokers) };
        writer.next_epoch(Ask::Initialize { expected: None, timeout_ms }).await?;
        Ok(writer)
    }

    pub(crate) async fn commit(&mut self) -> Result<(), ErrorCode> {
        let (producer, version) = (self.producer, TransactionVersion::V2);
        self.next_epoch(Ask::End { producer, commit: true, version }).await
    }

    async fn next_epoch(&mut self, ask: Ask) -> Result<(), ErrorCode> {
        let name = self.transactional_id.clone().unwrap_or_default();
        let request = |Header { id, key, .. }| {
            let (name, ask) = (name.clone(), ask.clone());
            Message::Transaction(Box::new(TransactionMessage::Ask { id, key, name, ask }))
        };
        let read = |answer| match of_transactions(answer)? {
            TransactionMessage::Answered { answer: Answer::Initialized(given), .. } => Some(given),
            TransactionMessage::Answered { answer: Answer::Ended(next), .. } => next.transpose(),
            _ => None,
        };
        let coordinator = ((TRANSACTIONS_TOPIC, 0), ANSWER_MS);
        self.producer = self.brokers.ask(coordinator, request, read).await?;
        self.sequences.clear();
        Ok(())
    }

    fn within(&self) -> Option<Within> {
        let name = self.transactional_id.clone()?;
        Some(Within { name, producer: self.producer, adds: true })
    }

    pub(crate) async fn send_offsets(
        &self,
        member: &Membership,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Result<(), ErrorCode> {
        let within = self.within().ok_or(ErrorCode::INVALID_TXN_STATE)?;
        let request = |Header { id, key, .. }| {
            let (within, offsets) = (within.clone(), member.offsets(offsets));
            Message::Transaction(Box::new(TransactionMessage::Commit { id, key, within, offsets }))
        };
        self.brokers.ask(((OFFSETS_TOPIC, 0), ANSWER_MS), request, code).await
    }

    /// Writes to all partitions concurrently and returns each record's offset.
    pub(crate) async fn write(&mut self, records: &[Output]) -> Result<Vec<i64>, ErrorCode> {
        let mut by_partition: BTreeMap<_, Vec<&Output>> = BTreeMap::new();
        for record in records {
            by_partition.entry(partition_of(record)).or_default().push(record);
        }
        let writes = by_partition.iter().map(|(id, records)| self.write_to(id, records));
        let mut offsets = BTreeMap::new();
        for (id, written) in by_partition.keys().zip(try_join_all(writes).await?) {
            *self.sequences.entry(id.clone()).or_default() += written.len() as i32;
            offsets.insert(id, written.into_iter());
        }
        Ok(records.iter().filter_map(|r| offsets.get_mut(&partition_of(r))?.next()).collect())
    }

    async fn write_to(
        &self,
        of: &TopicPartition,
        records: &[&Output],
    ) -> Result<Vec<i64>, ErrorCode> {
        let (first, mut offsets) = (self.sequences.get(of).copied().unwrap_or(0), Vec::new());
        for records in records.chunks(BATCH_RECORDS) {
            let batch = self.batch(first + offsets.len() as i32, records);
            let batch = batch.ok_or(ErrorCode::INVALID_RECORD)?;
            let request = |Header { id, key, .. }| match (self.within(), batch.clone()) {
                (None, batch) => Message::Produce { id, key, batch },
                (Some(within), batch) => {
                    Message::Transaction(Box::new(TransactionMessage::Produce {
                        id,
                        key,
                        within,
                        batch,
                    }))
                }
            };
            let read = |answer| match answer {
                Message::Produced { result, .. } => Some(result),
                _ => None,
            };
            let base =
                self.brokers.ask(((&of.topic, of.partition), ANSWER_MS), request, read).await?;
            offsets.extend(base..base + records.len() as i64);
        }
        Ok(offsets)
    }

    fn batch(&self, sequence: i32, records: &[&Output]) -> Option<Bytes> {
        let mut batch = BatchBuilder::new(Compression::None);
        for Output { timestamp_ms, key, value, headers, .. } in records {
            batch.append((*timestamp_ms).max(0), key.as_deref(), value.as_deref(), headers).ok()?;
        }
        batch.set_producer(self.producer.id, self.producer.epoch, sequence);
        batch.set_transactional(self.transactional_id.is_some());
        batch.build().ok()
    }
}

pub(crate) fn partition_of(record: &Output) -> TopicPartition {
    let sum = || record.key.iter().flatten().map(|byte| i32::from(*byte)).sum::<i32>();
    let partition = record.partition.unwrap_or_else(|| sum() % APP_PARTITIONS);
    TopicPartition::new(record.topic.clone(), partition)
}
