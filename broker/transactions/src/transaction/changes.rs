//! Transitions that initialize a producer or add partitions.

use std::collections::BTreeSet;

use protocol::{ErrorCode, Str};

use super::{Producer, Refusal, State, TopicPartition, Transaction, UNLIMITED_MS};
use crate::TransactionVersion;

/// Parameters of InitProducerId.
#[derive(Debug, Clone, Copy)]
pub struct Initialize {
    /// Transaction timeout. `None` for externally coordinated two-phase commit (KIP-939).
    pub timeout_ms: Option<i32>,
    /// Id and epoch of a producer recovering from an error (KIP-360). `None` for a new producer.
    pub expected: Option<Producer>,
}

impl Initialize {
    /// Returns the timeout as stored in the log.
    pub(crate) fn timeout_ms(self) -> i32 {
        self.timeout_ms.unwrap_or(UNLIMITED_MS)
    }
}

impl Transaction {
    /// Creates the state for the first producer of a transactional id.
    pub fn new(producer_id: i64, timeout_ms: i32, now_ms: i64) -> Self {
        Self {
            producer: Producer { id: producer_id, epoch: 0 },
            previous_producer_id: None,
            next_producer_id: None,
            last_epoch: None,
            timeout_ms,
            state: State::Empty,
            partitions: BTreeSet::new(),
            started_ms: None,
            updated_ms: now_ms,
            version: TransactionVersion::V0,
        }
    }

    /// Assigns the transactional id to the requesting producer. If a transaction is open, aborts it
    /// and fences its producer instead, and the requester must retry.
    ///
    /// # Errors
    /// PRODUCER_FENCED if another producer owns the id, or CONCURRENT_TRANSACTIONS while a
    /// transaction is ending. Also fails if a new producer id is needed.
    pub fn initialize(
        &self,
        request: Initialize,
        cluster: TransactionVersion,
        new_producer_id: Option<i64>,
        now_ms: i64,
    ) -> Result<Self, Refusal> {
        self.check_not_ending()?;
        let is_current = request.expected.is_none_or(|expected| expected == self.producer);
        match self.state {
            // Kafka lets a fenced producer abort the transaction of the one that has fenced it.
            State::Ongoing if !is_current => Err(ErrorCode::PRODUCER_FENCED.into()),
            State::Ongoing => self.fence(cluster, new_producer_id, now_ms),
            _ => {
                let (producer, previous_producer_id) = match request.expected {
                    // The producer may need to retry again.
                    Some(expected) if !is_current => {
                        (self.already_granted(expected)?, self.previous_producer_id)
                    }
                    _ => (self.next_producer(new_producer_id)?, Some(self.producer.id)),
                };
                Ok(Self {
                    producer,
                    previous_producer_id,
                    last_epoch: request.expected.map(|expected| expected.epoch),
                    timeout_ms: request.timeout_ms(),
                    state: State::Empty,
                    partitions: BTreeSet::new(),
                    started_ms: None,
                    updated_ms: now_ms,
                    ..*self
                })
            }
        }
    }

    /// Returns the id and epoch already granted to `requester` in a lost response. No other
    /// producer has them, because that would have cleared the last epoch.
    fn already_granted(&self, requester: Producer) -> Result<Producer, ErrorCode> {
        let had_id = requester.id == self.producer.id
            || (Some(requester.id) == self.previous_producer_id && requester.is_exhausted());
        if had_id && self.last_epoch == Some(requester.epoch) {
            Ok(self.producer)
        } else {
            Err(ErrorCode::PRODUCER_FENCED)
        }
    }

    fn next_producer(&self, new_producer_id: Option<i64>) -> Result<Producer, Refusal> {
        if self.producer.is_exhausted() {
            let id = new_producer_id.ok_or(Refusal::NeedsProducerId)?;
            Ok(Producer { id, epoch: 0 })
        } else {
            Ok(Producer { epoch: self.producer.epoch + 1, ..self.producer })
        }
    }

    /// Adds partitions, starting the transaction if necessary. Returns `None` if none is new.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING or PRODUCER_FENCED for another producer, or
    /// CONCURRENT_TRANSACTIONS while the previous transaction is ending.
    pub fn add(
        &self,
        producer: Producer,
        partitions: &[TopicPartition],
        version: TransactionVersion,
        now_ms: i64,
    ) -> Result<Option<Self>, ErrorCode> {
        self.check_not_ending()?;
        self.check(producer)?;
        let is_open = self.state == State::Ongoing;
        if is_open && partitions.iter().all(|partition| self.partitions.contains(partition)) {
            return Ok(None);
        }
        let mut next = self.clone();
        next.partitions.extend(partitions.iter().map(|(topic, index)| (Str::copy(topic), *index)));
        next.previous_producer_id = Some(self.producer.id);
        next.state = State::Ongoing;
        next.started_ms = if is_open { self.started_ms } else { Some(now_ms) };
        next.updated_ms = now_ms;
        next.version = version;
        Ok(Some(next))
    }

    /// Checks that each partition is in the producer's open transaction.
    ///
    /// # Errors
    /// As [`Transaction::add`].
    pub fn verify(
        &self,
        producer: Producer,
        partitions: &[TopicPartition],
    ) -> Result<Vec<ErrorCode>, ErrorCode> {
        self.check(producer)?;
        self.check_not_ending()?;
        let code = |partition| match self.partitions.contains(partition) {
            true => ErrorCode::NONE,
            false => ErrorCode::TRANSACTION_ABORTABLE,
        };
        Ok(partitions.iter().map(code).collect())
    }

    pub(super) fn check_not_ending(&self) -> Result<(), ErrorCode> {
        if self.state.is_ending() { Err(ErrorCode::CONCURRENT_TRANSACTIONS) } else { Ok(()) }
    }

    /// Checks that `producer` owns the transactional id.
    pub(super) fn check(&self, producer: Producer) -> Result<(), ErrorCode> {
        if producer.id != self.producer.id {
            Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
        } else if producer.epoch != self.producer.epoch {
            Err(ErrorCode::PRODUCER_FENCED)
        } else {
            Ok(())
        }
    }
}
