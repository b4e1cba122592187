//! Commit and abort transitions.

use std::collections::BTreeSet;

use protocol::ErrorCode;

use super::{LAST_EPOCH, Producer, Refusal, State, Transaction};
use crate::TransactionVersion;

/// Outcome of EndTxn.
#[derive(Debug, Clone, PartialEq)]
pub enum Ended {
    /// The transaction ends, and this state must be written.
    Now(Transaction),
    /// The request retries an earlier end. Version 2 includes the next producer id and epoch.
    Before(Option<Producer>),
}

impl Transaction {
    /// Ends the transaction.
    ///
    /// In version 2 the producer cannot know whether the transaction has started, so it may abort
    /// when none is open. A request with the previous epoch is a retry of the previous end.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING or PRODUCER_FENCED for another producer. INVALID_TXN_STATE if
    /// there is no transaction or it had the opposite outcome. CONCURRENT_TRANSACTIONS while one is
    /// ending. Also fails if a new producer id is needed.
    pub fn end(
        &self,
        producer: Producer,
        commit: bool,
        version: TransactionVersion,
        new_producer_id: Option<i64>,
        now_ms: i64,
    ) -> Result<Ended, Refusal> {
        // Checked first: the producer may already use the id and epoch it gets on completion.
        self.check_not_ending()?;
        let has_same_outcome = match self.state {
            State::CompleteCommit => Some(commit),
            State::CompleteAbort => Some(!commit),
            _ => None,
        };
        let bumps_epoch = version.raises_epoch();
        if bumps_epoch && has_same_outcome.is_some() && self.was_ended_by(producer) {
            return match has_same_outcome {
                Some(true) => Ok(Ended::Before(Some(self.producer))),
                _ => Err(ErrorCode::INVALID_TXN_STATE.into()),
            };
        }
        self.check(producer)?;
        match (self.state, has_same_outcome) {
            (State::Ongoing, _) => {}
            (_, Some(true)) if !bumps_epoch => return Ok(Ended::Before(None)),
            _ if bumps_epoch && !commit => {}
            _ => return Err(ErrorCode::INVALID_TXN_STATE.into()),
        }
        Ok(Ended::Now(self.ending(commit, version, new_producer_id, now_ms)?))
    }

    /// Returns whether `producer` ended the last transaction using version 2.
    fn was_ended_by(&self, producer: Producer) -> bool {
        let is_epoch_bumped = producer.id == self.producer.id
            && producer.epoch.checked_add(1) == Some(self.producer.epoch);
        let is_id_rotated = Some(producer.id) == self.previous_producer_id
            && producer.id != self.producer.id
            && producer.epoch == LAST_EPOCH
            && self.producer.epoch == 0;
        // For older clients, the epoch bump cannot have come from EndTxn.
        self.version.raises_epoch() && (is_epoch_bumped || is_id_rotated)
    }

    /// Aborts the open transaction and fences its producer.
    ///
    /// # Errors
    /// If a new producer id is needed.
    pub fn fence(
        &self,
        cluster: TransactionVersion,
        new_producer_id: Option<i64>,
        now_ms: i64,
    ) -> Result<Self, Refusal> {
        let mut next = self.ending(false, cluster, new_producer_id, now_ms)?;
        if !cluster.raises_epoch() {
            next.producer.epoch = self.producer.epoch.saturating_add(1);
            next.last_epoch = None;
        }
        Ok(next)
    }

    fn ending(
        &self,
        commit: bool,
        version: TransactionVersion,
        new_producer_id: Option<i64>,
        now_ms: i64,
    ) -> Result<Self, Refusal> {
        let mut next = self.clone();
        next.next_producer_id = None;
        if version.raises_epoch() {
            if self.producer.is_exhausted() {
                next.next_producer_id = Some(new_producer_id.ok_or(Refusal::NeedsProducerId)?);
            }
            next.producer.epoch = self.producer.epoch.saturating_add(1);
            next.last_epoch = Some(self.producer.epoch);
        }
        next.previous_producer_id = Some(self.producer.id);
        next.state = if commit { State::PrepareCommit } else { State::PrepareAbort };
        if self.state != State::Ongoing {
            next.started_ms = Some(now_ms);
        }
        next.updated_ms = now_ms;
        next.version = version;
        Ok(next)
    }

    /// Returns the state after all partitions have the marker.
    pub fn completed(&self, now_ms: i64) -> Self {
        let commit = self.state == State::PrepareCommit;
        Self {
            producer: match self.next_producer_id {
                Some(id) => Producer { id, epoch: 0 },
                None => self.producer,
            },
            previous_producer_id: Some(self.producer.id),
            next_producer_id: None,
            state: if commit { State::CompleteCommit } else { State::CompleteAbort },
            partitions: BTreeSet::new(),
            updated_ms: now_ms,
            ..*self
        }
    }
}
