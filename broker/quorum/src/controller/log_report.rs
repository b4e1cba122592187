//! [`LogReport`]: a replica's log, as an election compares it with others.

use std::cmp::Ordering;

use planted_bugs::planted;
use serde::{Deserialize, Serialize};

/// The state of a replica's log while its partition has no leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogReport {
    /// The partition's leader epoch, as the replica knows it. The log cannot change in that epoch.
    pub leader_epoch: i32,
    /// The latest leader epochs that have records, in order, each with its first offset.
    pub epochs: Vec<(i32, i64)>,
    pub end_offset: i64,
    /// An offset below which all records were committed. It exceeds the end if they are missing.
    pub committed_offset: i64,
    pub integrity: Integrity,
    /// The last offset that is known to be damaged.
    pub last_damaged: Option<i64>,
    /// Whether this replica's disk shows that it last led without another replica in sync.
    pub was_alone: bool,
}

/// Whether a log still has all the records that its replica has acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Integrity {
    /// The replica has been in sync since its process opened the log.
    Verified,
    /// The log opened without an error. So does an older snapshot of its volume.
    Unverified,
    /// The end of the log or its journal was damaged.
    Incomplete,
}

impl LogReport {
    /// Orders logs by their last epoch and then by their length. A log whose records have all been
    /// deleted has only a length.
    pub(super) fn cmp_recency(&self, other: &Self) -> Ordering {
        let by_length = self.end_offset.cmp(&other.end_offset);
        planted!(LongestLogElected, return by_length);
        match (self.epochs.last(), other.epochs.last()) {
            (Some((own, _)), Some((others, _))) => own.cmp(others).then(by_length),
            _ => by_length,
        }
    }

    /// Returns whether this log may lead instead of `eligible`, which should have all committed
    /// records.
    ///
    /// A later epoch is not enough: a leader can commit its predecessor's records without writing any,
    /// while a deposed one keeps uncommitted records of a later epoch (figure 8 of the Raft paper).
    pub(super) fn supersedes(&self, eligible: &Self) -> bool {
        self.cmp_recency(eligible).is_gt()
            && (self.extends(eligible) || eligible.lacks_committed_records_of(self))
    }

    /// Returns whether this log has the last record of `other`, and therefore all earlier ones.
    fn extends(&self, other: &Self) -> bool {
        let last = other.end_offset - 1;
        last < 0 || self.shares_record(other, last)
    }

    /// Returns whether both logs have the same record at `offset`.
    pub(super) fn shares_record(&self, other: &Self, offset: i64) -> bool {
        self.epoch_at(offset).is_some_and(|epoch| other.epoch_at(offset) == Some(epoch))
    }

    /// Returns whether this log certainly lacks a record that `other` knows to be committed.
    pub(super) fn lacks_committed_records_of(&self, other: &Self) -> bool {
        let last = other.committed_offset - 1;
        match (self.epoch_at(last), other.epoch_at(last)) {
            (Some(own), Some(others)) => own != others,
            _ => self.end_offset <= last,
        }
    }

    fn epoch_at(&self, offset: i64) -> Option<i32> {
        if offset >= self.end_offset {
            return None;
        }
        self.epochs.iter().rfind(|(_, start)| *start <= offset).map(|(epoch, _)| *epoch)
    }
}
