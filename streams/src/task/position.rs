//! Decides where a task starts to read an input partition. No I/O.
//!
//! The group's committed offset is the authority, because it is the only position that survives
//! every edit of the topology. The copy in the task's state is used only to recover a commit that
//! one side lacks. Workers store a [`Receipt`] with each offset, which distinguishes such a commit
//! from an edit, and their own offsets from those that an administrator has reset.

use client::CommittedOffset;
use health::data_problem::DataProblems;
use protocol::{Str, TopicPartition, Uuid};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

use super::Task;
use crate::manifest::Rebuild;
use crate::platform::planted;
use crate::store::meta::{Position, reset_variable};

/// Maximum size of a receipt. The brokers' `offset.metadata.max.bytes` is 4096 by default.
const MAX_RECEIPT_BYTES: usize = 3 * 1024;
/// The lengths to which the messages of problems are cut, until the receipt fits.
const MESSAGE_CHARS: [usize; 3] = [256, 64, 0];

/// Metadata of an offset that a worker has committed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    /// Invalidates the receipt if a tool changes the offset and keeps the metadata.
    offset: i64,
    topic_id: String,
    /// See [`Start::reset`].
    reset: i64,
    /// The state that was committed no later than the offset.
    state: Option<StateReceipt>,
    /// See [`InputState::has_verified_keys`]. Release 0.2 omits it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    verified_keys: bool,
    /// See [`InputState::rebuild_id`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rebuild: Option<u64>,
    /// Release 0.3 ignores them.
    #[serde(default, skip_serializing_if = "DataProblems::is_empty")]
    problems: DataProblems,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct StateReceipt {
    stores: StoreSet,
    /// The state's position, which excludes trailing transaction markers.
    position: Option<i64>,
}

/// Hashes that identify a task's stores, regardless of their order and subtopology.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct StoreSet {
    names: u64,
    changelogs: u64,
}

impl Receipt {
    fn of(committed: &CommittedOffset) -> Option<Receipt> {
        let receipt: Receipt = serde_json::from_str(&committed.metadata).ok()?;
        (receipt.offset == committed.offset).then_some(receipt)
    }

    /// Serializes the receipt. If it is too large, shortens the messages and then omits problems.
    fn encode(mut self) -> Str {
        let mut limits = MESSAGE_CHARS.into_iter();
        loop {
            let text = serde_json::to_string(&self).unwrap_or_default();
            if text.len() <= MAX_RECEIPT_BYTES || self.problems.problems().is_empty() {
                return text.into();
            }
            let mut problems = std::mem::take(&mut self.problems).problems().to_vec();
            let max_chars = limits.next();
            if max_chars.is_none() {
                problems.pop();
            }
            for mut problem in problems {
                problem.message = problem.message.chars().take(max_chars.unwrap_or(0)).collect();
                self.problems.record(problem);
            }
        }
    }
}

/// Returns the data problems that were committed with the offset.
pub(crate) fn stored_problems(committed: &CommittedOffset) -> DataProblems {
    Receipt::of(committed).map_or_default(|receipt| receipt.problems)
}

/// Returns whether an administrator has set the offset. Workers before release 0.2 write no receipt
/// either, but unlike admin tools they commit a leader epoch.
pub(crate) fn is_reset(committed: &CommittedOffset) -> bool {
    match serde_json::from_str::<Receipt>(&committed.metadata) {
        Ok(receipt) => receipt.offset != committed.offset,
        Err(_) => committed.leader_epoch < 0,
    }
}

/// Like [`is_reset`], but also after a worker has continued from that offset.
pub(crate) fn was_ever_reset(committed: &CommittedOffset) -> bool {
    is_reset(committed) || Receipt::of(committed).is_some_and(|receipt| receipt.reset != 0)
}

/// Returns whether the offset was committed with [`InputState::has_verified_keys`].
pub(crate) fn has_verified_keys(committed: &CommittedOffset) -> bool {
    Receipt::of(committed).is_some_and(|receipt| receipt.verified_keys)
}

/// Returns whether the offset belongs to the state that an incomplete rebuild replaces. Such an
/// offset is treated as missing, so a rebuild rewinds its input without writing to the group.
pub(crate) fn is_superseded(
    rebuild: Option<&Rebuild>,
    id: &TopicPartition,
    committed: &CommittedOffset,
) -> bool {
    planted!(RebuildKeepsOffsets, return false);
    rebuild.is_some_and(|rebuild| {
        rebuild.inputs.contains_key(id.topic.as_str())
            && Receipt::of(committed).is_none_or(|receipt| receipt.rebuild != Some(rebuild.id))
    })
}

/// A restored task's view of one input partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InputState {
    topic_id: Uuid,
    /// `None` for a stateless task.
    stores: Option<StoreSet>,
    position: Option<Position>,
    /// `None` in state that was written before release 0.2.
    reset: Option<i64>,
    /// Whether an earlier topic of the same name is known to have been read.
    pub is_recreated: bool,
    /// Whether all keys in the state belong to this partition. See [`crate::partitioning`].
    pub has_verified_keys: bool,
    /// The id of the app's last rebuild.
    pub rebuild_id: Option<u64>,
}

/// The reason for a start position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// The group's offset, which was committed with this state.
    Group,
    /// The group's offset, which another version of the app committed.
    Edit,
    /// The group's offset, which an administrator has set.
    Reset,
    /// The state's position. The offset has expired, or a worker stopped between committing the
    /// state and the offset.
    OffsetBehind,
    /// The state's position. The changelogs have lost their last commits, which are repeated.
    StateBehind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Start {
    pub basis: Basis,
    pub position: Position,
    /// Identifies the partition's latest offset reset, or is 0. Positions and origins are
    /// comparable only between two resets.
    pub reset: i64,
}

/// The group has committed input whose state no longer exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateLost;

impl InputState {
    /// Returns the start position, or `None` for the beginning of the partition.
    pub(crate) fn start(
        &self,
        committed: Option<&CommittedOffset>,
        now_ms: i64,
    ) -> Result<Option<Start>, StateLost> {
        let reset = self.reset.unwrap_or(0);
        let from_state = |basis| self.position.map(|position| Start { basis, position, reset });
        let Some(committed) = committed else {
            planted!(StatePositionIgnored, return Ok(None));
            return Ok(from_state(Basis::OffsetBehind));
        };
        let position = Position {
            topic_id: self.topic_id,
            next: committed.offset,
            epoch: committed.leader_epoch,
        };
        let from_group = |basis, reset| Some(Start { basis, position, reset });
        planted!(StateOverridesGroup if self.position.is_some() && Receipt::of(committed).is_some_and(|parsed| parsed.reset == reset) => return Ok(from_state(Basis::OffsetBehind)));
        planted!(ResetIgnored if self.position.is_some() && is_reset(committed) => return Ok(from_state(Basis::OffsetBehind)));
        let is_state_ahead = self.position.is_some_and(|stored| stored.is_after(&position));
        // The first release commits no leader epoch, so its interrupted commit resembles a rewind.
        if is_reset(committed) && (self.reset.is_some() || !is_state_ahead) {
            return Ok(from_group(Basis::Reset, now_ms.max(reset.saturating_add(1))));
        }
        let receipt =
            Receipt::of(committed).filter(|parsed| parsed.topic_id == self.topic_id.to_string());
        let Some(receipt) = receipt else {
            return Ok(match is_state_ahead || self.is_recreated {
                true => from_state(Basis::OffsetBehind),
                false => from_group(Basis::Edit, reset),
            });
        };
        let names = self.stores.map(|stores| stores.names);
        let stored = receipt.state.filter(|state| Some(state.stores.names) == names);
        if stored.is_some_and(|stored| {
            stored.position.is_some()
                && (self.position.is_none() || Some(stored.stores) != self.stores)
        }) {
            return Err(StateLost);
        }
        Ok(match stored {
            _ if receipt.reset != reset => from_group(Basis::Edit, receipt.reset),
            _ if is_state_ahead => from_state(Basis::OffsetBehind),
            Some(stored) if stored.position > self.position.map(|stored| stored.next) => {
                from_state(Basis::StateBehind)
            }
            Some(_) => from_group(Basis::Group, reset),
            None => from_group(Basis::Edit, reset),
        })
    }

    /// Returns the offsets that a version without these stores has processed since their last commit.
    pub(crate) fn missed_offsets(&self, committed: &CommittedOffset) -> Option<Range<i64>> {
        let receipt = Receipt::of(committed)?;
        let next = self.position?.next;
        if receipt.state.map(|state| state.stores) == self.stores {
            return None;
        }
        // The last offset of a stateless version can be a transaction marker.
        let end = receipt.state.map_or(Some(receipt.offset - 1), |state| state.position)?;
        (next < end).then_some(next..receipt.offset)
    }

    /// Returns the metadata for an offset that is committed with this state, or after it.
    pub(crate) fn receipt(&self, offset: i64, problems: DataProblems) -> Str {
        let position = self.position.map(|position| position.next);
        let receipt = Receipt {
            offset,
            topic_id: self.topic_id.to_string(),
            reset: self.reset.unwrap_or(0),
            state: self.stores.map(|stores| StateReceipt { stores, position }),
            verified_keys: self.has_verified_keys,
            rebuild: self.rebuild_id,
            problems,
        };
        receipt.encode()
    }

    /// Returns the metadata that confirms a reset before the state has recorded it.
    pub(crate) fn receipt_of_reset(&self, start: &Start) -> Str {
        let state = InputState { stores: None, reset: Some(start.reset), ..*self };
        state.receipt(start.position.next, DataProblems::default())
    }
}

impl Task {
    pub(crate) fn input_state(&self, id: &TopicPartition) -> InputState {
        let topic_id = self.topic_ids.get(&id.topic).copied().unwrap_or(Uuid::ZERO);
        let recorded = self.progress.positions.get(&(id.topic.clone(), id.partition)).copied();
        let position = recorded.filter(|position| position.topic_id == topic_id);
        let stores = self.has_state().then(|| StoreSet {
            names: self
                .stores
                .specs()
                .iter()
                .fold(0, |all, spec| all ^ xxh3_64(spec.name.as_bytes())),
            changelogs: self.changelogs.iter().fold(0, |all, log| all ^ xxh3_64(&log.id.0)),
        });
        let reset = self.progress.variables.get(&reset_variable(&id.topic)).copied();
        let is_recreated = recorded != position;
        InputState {
            topic_id,
            stores,
            position,
            reset,
            is_recreated,
            has_verified_keys: false,
            rebuild_id: None,
        }
    }

    /// Returns whether the restored state may include records of `id` whose keys were not checked.
    pub(crate) fn has_unverified_keys(
        &self,
        id: &TopicPartition,
        committed: Option<&CommittedOffset>,
    ) -> bool {
        let has_position = self.progress.positions.contains_key(&(id.topic.clone(), id.partition));
        // Changelogs that other software has written have no positions.
        let has_rows = self.changelogs.iter().any(|changelog| changelog.next > 0);
        committed.map_or(has_position, |committed| {
            (has_position || has_rows) && !has_verified_keys(committed)
        })
    }

    /// Applies a decision. The next commit records a position that the state does not have yet.
    pub(crate) fn start_at(&mut self, id: &TopicPartition, start: Option<Start>) {
        let name = reset_variable(&id.topic);
        let reset = start.map_or(0, |start| start.reset);
        let variable = self.stores.variables.named(&name);
        self.stores.variables.set(variable, Some(reset));
        let is_from_older_release = self.progress.variables.insert(name, reset).is_none();
        // An upgrade alone must not write to the changelogs.
        let unchanged =
            if is_from_older_release { self.position(&id.topic, id.partition) } else { None };
        planted!(StatePositionIgnored if start.is_none() => self.progress.positions.clear());
        if reset != 0 {
            self.resets.insert(id.topic.clone(), reset.cast_unsigned());
            planted!(OriginsIgnoreReset, self.resets.clear());
        }
        if let Some(Start { basis: Basis::Edit | Basis::Reset, position, .. }) = start
            && self.has_state()
            && unchanged != Some(position.next)
        {
            self.progress.positions.insert((id.topic.clone(), id.partition), position);
            self.is_dirty = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Basis::*;
    use super::*;
    use crate::task::Reason;

    const NOW_MS: i64 = 1_000;
    const TOPIC: Uuid = Uuid([1; 16]);

    fn state(names: u64, next: i64) -> InputState {
        InputState {
            topic_id: TOPIC,
            stores: Some(StoreSet { names, changelogs: names }),
            position: Some(Position { topic_id: TOPIC, next, epoch: 0 }),
            reset: Some(0),
            is_recreated: false,
            has_verified_keys: false,
            rebuild_id: None,
        }
    }

    fn offset(offset: i64, leader_epoch: i32, metadata: Str) -> Option<CommittedOffset> {
        let mut found = CommittedOffset::default();
        found.offset = offset;
        found.leader_epoch = leader_epoch;
        found.metadata = metadata;
        Some(found)
    }

    fn committed_by(state: InputState, next: i64) -> Option<CommittedOffset> {
        offset(next, 0, state.receipt(next, DataProblems::default()))
    }

    fn decide(state: InputState, committed: Option<CommittedOffset>) -> Option<(Basis, i64, i64)> {
        let start = state.start(committed.as_ref(), NOW_MS).unwrap()?;
        Some((start.basis, start.position.next, start.reset))
    }

    #[test]
    fn uses_the_group_offset_unless_a_commit_is_incomplete() {
        let rewound = InputState { reset: Some(7), ..state(2, 4) };
        for (case, committed, expected) in [
            ("trailing marker", committed_by(state(1, 10), 11), (Group, 11, 0)),
            ("edit", committed_by(state(2, 50), 50), (Edit, 50, 0)),
            ("rewound in another version", committed_by(rewound, 4), (Edit, 4, 7)),
            (
                "truncated input",
                offset(2, 1, state(2, 2).receipt(2, DataProblems::default())),
                (Edit, 2, 0),
            ),
            ("skip", offset(12, -1, Str::EMPTY), (Reset, 12, NOW_MS)),
            ("rewind", offset(0, -1, Str::EMPTY), (Reset, 0, NOW_MS)),
            (
                "rewind that keeps metadata",
                offset(0, 0, state(1, 10).receipt(10, DataProblems::default())),
                (Reset, 0, NOW_MS),
            ),
            ("expired", None, (OffsetBehind, 10, 0)),
            ("interrupted", committed_by(state(1, 5), 5), (OffsetBehind, 10, 0)),
            ("interrupted before 0.2", offset(5, 0, Str::EMPTY), (OffsetBehind, 10, 0)),
            ("edited before 0.2", offset(50, 0, Str::EMPTY), (Edit, 50, 0)),
            ("truncated changelog", committed_by(state(1, 20), 20), (StateBehind, 10, 0)),
        ] {
            assert_eq!(decide(state(1, 10), committed), Some(expected), "{case}");
        }
    }

    #[test]
    fn problems_are_shortened_to_fit_the_metadata() {
        for (count, subject_bytes) in [(1, 1), (16, 1), (16, 250)] {
            let mut problems = DataProblems::default();
            for index in 0..count {
                let subject = format!("{index}{}", "s".repeat(subject_bytes));
                problems.record(Reason::LateRecords.problem(&subject, &"m".repeat(900), 0));
            }
            let committed = offset(5, 0, state(1, 5).receipt(5, problems.clone())).unwrap();
            assert!(committed.metadata.len() <= MAX_RECEIPT_BYTES);
            let stored = stored_problems(&committed);
            assert_eq!(stored == problems, count == 1);
            assert_eq!(stored.problems().len() == count, subject_bytes == 1);
        }
    }

    #[test]
    fn finds_input_that_was_processed_without_the_stores() {
        let missed = |by, next| state(1, 10).missed_offsets(&committed_by(by, next).unwrap());
        assert_eq!(missed(state(2, 50), 50), Some(10..50));
        assert_eq!(missed(state(2, 10), 12), None);
        assert_eq!(missed(state(1, 50), 50), None);
        assert_eq!(missed(InputState { stores: None, ..state(2, 0) }, 11), None);
    }

    #[test]
    fn does_not_rewind_state_of_an_earlier_release() {
        let old = InputState { reset: None, ..state(1, 10) };
        assert_eq!(decide(old, offset(5, -1, Str::EMPTY)), Some((OffsetBehind, 10, 0)));
    }

    #[test]
    fn ignores_only_offsets_of_the_deleted_topic() {
        let new = InputState {
            topic_id: Uuid([2; 16]),
            position: None,
            is_recreated: true,
            ..state(1, 0)
        };
        assert_eq!(decide(new, committed_by(state(1, 10), 10)), None);
        let stateless = InputState { stores: None, ..new };
        assert_eq!(decide(new, committed_by(stateless, 3)), Some((Edit, 3, 0)));
    }

    #[test]
    fn rejects_an_emptied_or_recreated_changelog() {
        let whole = state(1, 10);
        let stores = Some(StoreSet { names: 1, changelogs: 9 });
        for lost in [InputState { position: None, ..whole }, InputState { stores, ..whole }] {
            assert_eq!(lost.start(committed_by(whole, 10).as_ref(), NOW_MS), Err(StateLost));
        }
    }
}
