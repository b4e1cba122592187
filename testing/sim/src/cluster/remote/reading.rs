//! Requests of a `read_committed` consumer.

use protocol::{ErrorCode, TopicPartition};
use streams::Input;

use super::Brokers;
use super::request::{ANSWER_MS, Header, of_transactions};
use crate::cluster::message::Message;
use crate::cluster::transaction_message::{Stable, TransactionMessage};
use crate::cluster::transaction_reader::pick;

pub(crate) struct Fetched {
    pub(crate) records: Vec<Input>,
    /// The next fetch offset.
    pub(crate) next: i64,
    /// The last stable offset.
    pub(crate) stable: i64,
}

impl Brokers {
    /// The high watermark.
    pub(crate) async fn end(&self, of: &TopicPartition) -> Result<i64, ErrorCode> {
        let request = |Header { id, key, leader_epoch }| Message::ListEnd { id, key, leader_epoch };
        let read = |answer| match answer {
            Message::Ended { result, .. } => Some(result),
            _ => None,
        };
        self.ask(((&of.topic, of.partition), ANSWER_MS), request, read).await
    }

    pub(crate) async fn fetch(
        &self,
        of: &TopicPartition,
        offset: i64,
        shows_aborted: bool,
    ) -> Result<Fetched, ErrorCode> {
        let request = |Header { id, key, leader_epoch }| {
            let read = TransactionMessage::Read { id, key, leader_epoch, offset, elsewhere: false };
            Message::Transaction(Box::new(read))
        };
        let read = |answer| match of_transactions(answer)? {
            TransactionMessage::IsRead { result, .. } => Some(result),
            _ => None,
        };
        let mut stable = self.ask(((&of.topic, of.partition), ANSWER_MS), request, read).await?;
        if shows_aborted {
            stable.aborted.clear();
        }
        decode(of, offset, stable).ok_or(ErrorCode::CORRUPT_MESSAGE)
    }

    /// Reads from `offset` up to the high watermark, so it waits for the end of open transactions.
    pub(crate) async fn read_to_end(
        &self,
        of: &TopicPartition,
        offset: i64,
        shows_aborted: bool,
    ) -> Result<Fetched, ErrorCode> {
        let end = self.end(of).await?;
        let mut all = Fetched { records: Vec::new(), next: offset, stable: offset };
        while all.next < end {
            let Fetched { records, next, stable } = self.fetch(of, all.next, shows_aborted).await?;
            if next == all.next {
                self.sleep(100).await;
            }
            all.records.extend(records);
            (all.next, all.stable) = (next, stable);
        }
        Ok(all)
    }
}

fn decode(of: &TopicPartition, offset: i64, stable: Stable) -> Option<Fetched> {
    let mut fetched = Fetched { records: Vec::new(), next: offset, stable: stable.end };
    for (batch, is_shown) in pick(offset, stable) {
        fetched.next = batch.header().next_offset();
        for record in batch.records().ok()?.filter(|_| is_shown) {
            let record = record.ok()?;
            fetched.records.extend((record.offset >= offset).then(|| Input {
                topic: of.topic.clone(),
                partition: of.partition,
                offset: record.offset,
                timestamp_ms: record.timestamp,
                key: record.key,
                value: record.value,
                headers: record.headers,
            }));
        }
    }
    Some(fetched)
}
