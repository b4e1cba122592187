//! [`Shard`]: the share coordinator's state for one partition of `__share_group_state`.
//!
//! A request is turned into at most one [`Record`]. The caller appends it, passes it to
//! [`Shard::apply`], and responds when the log is committed up to there.
//!
//! The group coordinator *initializes* a share partition with a state epoch, and a leader *claims* it
//! with its leader epoch. Only writes with both current epochs are accepted. A write never moves a
//! record back to an earlier state, so a delayed or repeated one is harmless.

mod record;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use planted_bugs::planted;
use protocol::ErrorCode;

use crate::key::ShareKey;
use crate::ranges::RangeMap;
use crate::state::{
    DeliveryState, StateBatch, StateSummary, StateUpdate, StoredState, UNKNOWN_OFFSET,
};
pub use record::{Record, RecordValue, ReplayError};

/// The maximum of stored and written ranges together. No window produces so many.
const MAX_RANGES: usize = 100_000;

/// The record that a request needs, if any.
pub type Decision = Result<Option<Record>, ErrorCode>;

#[derive(Debug, Clone, PartialEq, Eq)]
struct State {
    summary: StateSummary,
    batches: RangeMap<(DeliveryState, i16)>,
    snapshot_epoch: i32,
    updates_since_snapshot: usize,
}

impl State {
    fn merge(&mut self, value: &RecordValue) {
        self.summary = StateSummary { state_epoch: self.summary.state_epoch, ..value.summary };
        for batch in &value.batches {
            let written = (batch.state, batch.delivery_count);
            let newer =
                self.batches.within(batch.offsets.clone()).filter(|(_, stored)| **stored > written);
            let newer: Vec<_> = newer.map(|(offsets, stored)| (offsets, *stored)).collect();
            self.batches.insert(batch.offsets.clone(), written);
            for (offsets, stored) in newer {
                self.batches.insert(offsets, stored);
            }
        }
        self.batches.remove_before(self.summary.start_offset);
    }

    fn batches(&self) -> Vec<StateBatch> {
        self.batches.iter().map(StateBatch::from_entry).collect()
    }

    fn snapshot(&self) -> Record {
        let snapshot_epoch = self.snapshot_epoch.wrapping_add(1);
        Record::Snapshot(RecordValue {
            snapshot_epoch,
            summary: self.summary,
            batches: self.batches(),
        })
    }
}

#[derive(Debug)]
pub struct Shard {
    states: BTreeMap<ShareKey, State>,
    updates_per_snapshot: usize,
    /// The number of records in the log.
    records: usize,
}

impl Shard {
    pub fn new(updates_per_snapshot: usize) -> Self {
        Self { states: BTreeMap::new(), updates_per_snapshot, records: 0 }
    }

    /// Applies the log's next record.
    pub fn apply(&mut self, key: &ShareKey, record: &Record) {
        self.records += 1;
        match record {
            Record::Snapshot(value) => {
                let mut state = State {
                    summary: value.summary,
                    batches: RangeMap::default(),
                    snapshot_epoch: value.snapshot_epoch,
                    updates_since_snapshot: 0,
                };
                state.merge(value);
                self.states.insert(key.detached(), state);
            }
            // If an update's snapshot was pruned, a later snapshot or tombstone follows.
            Record::Update(value) => {
                if let Some(state) = self.states.get_mut(key) {
                    state.merge(value);
                    state.updates_since_snapshot += 1;
                }
            }
            Record::Tombstone => drop(self.states.remove(key)),
        }
    }

    pub fn keys(&self) -> impl Iterator<Item = &ShareKey> {
        self.states.keys()
    }

    pub fn summary(&self, key: &ShareKey) -> StateSummary {
        self.states.get(key).map_or(StateSummary::UNINITIALIZED, |state| state.summary)
    }

    pub fn state(&self, key: &ShareKey) -> StoredState {
        let StateSummary { state_epoch, start_offset, .. } = self.summary(key);
        let batches = self.states.get(key).map_or_default(State::batches);
        StoredState { state_epoch, start_offset, batches }
    }

    /// Creates or resets a share partition, which fences its leader. Repeating a creation has no
    /// effect.
    ///
    /// # Errors
    /// INVALID_REQUEST or FENCED_STATE_EPOCH.
    pub fn initialize(&self, key: &ShareKey, state_epoch: i32, start_offset: i64) -> Decision {
        if state_epoch < 0 || start_offset < UNKNOWN_OFFSET {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let is_creation = start_offset == UNKNOWN_OFFSET;
        let snapshot_epoch = match self.states.get(key) {
            Some(state) if state.summary.state_epoch > state_epoch => {
                return Err(ErrorCode::FENCED_STATE_EPOCH);
            }
            Some(state) if state.summary.state_epoch == state_epoch && is_creation => {
                return Ok(None);
            }
            Some(state) => state.snapshot_epoch.wrapping_add(1),
            None => 0,
        };
        let delivery_complete_count = if is_creation { -1 } else { 0 };
        let summary =
            StateSummary { state_epoch, leader_epoch: -1, start_offset, delivery_complete_count };
        Ok(Some(Record::Snapshot(RecordValue { snapshot_epoch, summary, batches: Vec::new() })))
    }

    /// Fences the leaders before `leader_epoch`.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH, or INVALID_REQUEST if the share partition is not initialized.
    pub fn claim(&self, key: &ShareKey, leader_epoch: i32) -> Decision {
        let state = self.for_leader(key, leader_epoch)?;
        Ok(self.change(state, StateSummary { leader_epoch, ..state.summary }, Vec::new()))
    }

    /// Stores a leader's changes.
    ///
    /// # Errors
    /// As [`Shard::claim`], and FENCED_STATE_EPOCH if the state was initialized after the claim.
    pub fn write(
        &self,
        key: &ShareKey,
        state_epoch: i32,
        leader_epoch: i32,
        update: StateUpdate,
    ) -> Decision {
        planted!(DeposedShareLeaderWrites, leader_epoch => self.summary(key).leader_epoch);
        let state = self.for_leader(key, leader_epoch)?;
        if state_epoch < 0 || state.batches.len() + update.batches.len() > MAX_RANGES {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let stored = state.summary;
        // A recreated group may reuse a state epoch, but its state is then unclaimed.
        if state_epoch != stored.state_epoch || leader_epoch != stored.leader_epoch {
            return Err(ErrorCode::FENCED_STATE_EPOCH);
        }
        let (start_offset, delivery_complete_count) =
            (update.start_offset, update.delivery_complete_count)
                .max((stored.start_offset, stored.delivery_complete_count));
        let summary = StateSummary { start_offset, delivery_complete_count, ..stored };
        Ok(self.change(state, summary, update.batches))
    }

    pub fn delete(&self, key: &ShareKey) -> Option<Record> {
        self.states.contains_key(key).then_some(Record::Tombstone)
    }

    /// Returns a record that makes a share partition's earlier records redundant.
    pub fn snapshot(&self, key: &ShareKey) -> Option<Record> {
        self.states.get(key).map(State::snapshot)
    }

    /// Returns the number of records that pruning would remove after a snapshot of every key, or
    /// `None` if that would not shorten the log.
    pub fn prunable_records(&self) -> Option<usize> {
        Some(self.records).filter(|records| *records > self.states.len())
    }

    pub fn on_pruned(&mut self, records: usize) {
        self.records -= records;
    }

    fn for_leader(&self, key: &ShareKey, leader_epoch: i32) -> Result<&State, ErrorCode> {
        if leader_epoch < 0 {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let state = self.states.get(key).ok_or(ErrorCode::INVALID_REQUEST)?;
        if leader_epoch < state.summary.leader_epoch {
            return Err(ErrorCode::FENCED_LEADER_EPOCH);
        }
        Ok(state)
    }

    fn change(
        &self,
        state: &State,
        summary: StateSummary,
        batches: Vec<StateBatch>,
    ) -> Option<Record> {
        if summary == state.summary && batches.is_empty() {
            return None;
        }
        let value = RecordValue { snapshot_epoch: state.snapshot_epoch, summary, batches };
        if state.updates_since_snapshot < self.updates_per_snapshot {
            return Some(Record::Update(value));
        }
        let mut merged = state.clone();
        merged.merge(&value);
        Some(merged.snapshot())
    }
}
