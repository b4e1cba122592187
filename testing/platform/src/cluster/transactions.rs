//! The transaction coordinator. A producer's number stands for its id and epoch.

use std::collections::BTreeMap;

use client::{CommittedOffset, TransactionError};
use protocol::TopicPartition;

use super::Cluster;
use crate::time::elapsed_ms;
use crate::trace;

/// Longer than a session, so that a task's next owner can find an open transaction.
const TIMEOUT_MS: u64 = 2_000;

#[derive(Debug, Default)]
pub(super) struct TransactionalProducers {
    last_number: u64,
    /// The transactional id of each producer that is not fenced.
    ids: BTreeMap<u64, String>,
    open: BTreeMap<u64, Transaction>,
    ended: u64,
    aborted: u64,
}

#[derive(Debug)]
pub(crate) struct Transaction {
    began_ms: u64,
    pub offsets: Vec<(TopicPartition, CommittedOffset)>,
}

impl Cluster {
    pub(crate) fn init_producer(&mut self, id: &str) -> u64 {
        if let Some((&previous, _)) = self.producers.ids.iter().find(|(_, known)| *known == id) {
            self.fence(previous);
        }
        self.producers.last_number += 1;
        self.producers.ids.insert(self.producers.last_number, id.to_owned());
        self.producers.last_number
    }

    /// Returns the producer's transaction, which begins if none is open.
    pub(crate) fn transaction(
        &mut self,
        producer: u64,
    ) -> Result<&mut Transaction, TransactionError> {
        if !self.producers.ids.contains_key(&producer) {
            return Err(TransactionError::Fenced(producer.to_string()));
        }
        let new = Transaction { began_ms: elapsed_ms(), offsets: Vec::new() };
        Ok(self.producers.open.entry(producer).or_insert(new))
    }

    pub(crate) fn end_transaction(&mut self, producer: u64, commits: bool) {
        let Some(transaction) = self.producers.open.remove(&producer) else { return };
        trace(format_args!("ends the transaction of {producer}, commits: {commits}"));
        self.producers.ended += 1;
        self.producers.aborted += u64::from(!commits);
        for log in self.topics.values_mut().flat_map(|topic| &mut topic.logs) {
            log.end_transaction(producer, commits, self.producers.ended);
        }
        if commits {
            self.commit_offsets(transaction.offsets);
        }
    }

    fn fence(&mut self, producer: u64) {
        self.end_transaction(producer, false);
        self.producers.ids.remove(&producer);
    }

    pub(super) fn expire_transactions(&mut self, now_ms: u64) {
        while let Some((&producer, _)) =
            self.producers.open.iter().find(|(_, open)| now_ms > open.began_ms + TIMEOUT_MS)
        {
            self.fence(producer);
        }
    }

    /// Returns a number that identifies the commit of a record. Later commits have higher numbers.
    pub fn commit_number(&mut self, id: &TopicPartition, offset: i64) -> Option<u64> {
        self.log(id).commit_numbers.get(&offset).copied()
    }

    pub fn aborted_transactions(&self) -> u64 {
        self.producers.aborted
    }

    pub fn has_open_transactions(&self) -> bool {
        !self.producers.open.is_empty()
    }

    pub(crate) fn has_pending_offsets(&self, ids: &[TopicPartition]) -> bool {
        self.producers.open.values().flat_map(|open| &open.offsets).any(|(id, _)| ids.contains(id))
    }
}
