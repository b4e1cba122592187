//! Holds version conflicts until it is known whether they are redeliveries. No I/O.
//!
//! After a redelivery, the record that set the version follows in the partition. A write is thus
//! lost if the partition ends before that version or has no later record for the document.

use std::collections::{BTreeMap, HashMap};

use connect_api::{SinkOffsets, TopicPartition};

use crate::rejected::{Kind, Origin, Rejected};

/// Memory overhead per conflict, excluding the record.
const CONFLICT_BYTES: usize = 512;

#[derive(Debug)]
struct Conflict {
    origin: Origin,
    /// The document's current version.
    version: i64,
    /// The partition's end offset, at some time after the document got that version.
    end: Option<i64>,
}

/// Conflicting records, which hold back offset commits.
#[derive(Debug)]
pub(crate) struct Conflicts {
    /// By partition and document.
    held: BTreeMap<TopicPartition, HashMap<u64, Conflict>>,
    /// Per partition, the first offset that exceeded the memory limit.
    unchecked: SinkOffsets,
    bytes: usize,
    max_bytes: usize,
}

impl Conflict {
    fn bytes(&self) -> usize {
        CONFLICT_BYTES + self.origin.bytes()
    }
}

impl Conflicts {
    pub(super) fn new(max_bytes: usize) -> Conflicts {
        Conflicts { held: BTreeMap::new(), unchecked: SinkOffsets::new(), bytes: 0, max_bytes }
    }

    /// Holds a conflict. Returns the record if the memory limit is reached.
    pub(super) fn hold(&mut self, origin: Origin, document: u64, version: i64) -> Option<Origin> {
        // Otherwise a constantly updated key would never get an end offset to compare with.
        let previous = self.held.get(&origin.partition).and_then(|held| held.get(&document));
        let end = previous
            .filter(|previous| previous.version == version)
            .and_then(|previous| previous.end);
        self.forget(&origin.partition, document);
        if self.bytes >= self.max_bytes {
            let first = self.unchecked.entry(origin.partition.clone()).or_insert(origin.offset);
            *first = origin.offset.min(*first);
            return Some(origin);
        }
        let conflict = Conflict { origin: origin.copy(), version, end };
        self.bytes += conflict.bytes();
        self.held.entry(conflict.origin.partition.clone()).or_default().insert(document, conflict);
        None
    }

    /// Drops a document's conflict after a later record supersedes it.
    pub(super) fn forget(&mut self, partition: &TopicPartition, document: u64) {
        let Some(held) = self.held.get_mut(partition) else { return };
        self.bytes -= held.remove(&document).map_or(0, |conflict| conflict.bytes());
        if held.is_empty() {
            self.held.remove(partition);
        }
    }

    pub(crate) fn missing_end_offsets(&self) -> Vec<TopicPartition> {
        let missing = self
            .held
            .iter()
            .filter(|(_, held)| held.values().any(|conflict| conflict.end.is_none()));
        missing.map(|(partition, _)| partition.clone()).collect()
    }

    /// Sets the end offsets, which must have been read after the last conflict.
    pub(crate) fn set_end_offsets(&mut self, ends: &SinkOffsets) {
        for (partition, held) in &mut self.held {
            let end = ends.get(partition).copied();
            held.values_mut().for_each(|conflict| conflict.end = conflict.end.or(end));
        }
    }

    /// Takes the conflicts that are not redeliveries. All writes before `completed` must be
    /// complete.
    pub(super) fn take_lost(&mut self, completed: &SinkOffsets) -> Vec<Rejected> {
        let mut lost = self.take(|conflict| {
            let completed = completed.get(&conflict.origin.partition);
            conflict.end.is_some_and(|end| conflict.version >= end || completed >= Some(&end))
        });
        lost.sort_by_key(|conflict| conflict.origin.offset);
        let rejected = |Conflict { origin, version, .. }| {
            let reason = format!(
                "its document has the higher version {version}, which is not from a later record of its partition"
            );
            Rejected { origin, kind: Kind::LowerOffset, reason, detail: None }
        };
        lost.into_iter().map(rejected).collect()
    }

    /// Holds back unchecked records while any conflict is pending. If that conflict fails the task,
    /// they are probably lost too and must be redelivered.
    pub(crate) fn cap_at_unchecked(&mut self, offsets: &mut SinkOffsets) {
        if self.held.is_empty() {
            self.unchecked.clear();
        }
        for (partition, offset) in offsets {
            *offset = self.unchecked.get(partition).map_or(*offset, |first| (*first).min(*offset));
        }
    }

    pub(super) fn drop_partitions(&mut self, is_dropped: impl Fn(&TopicPartition) -> bool) {
        self.unchecked.retain(|partition, _| !is_dropped(partition));
        self.take(|conflict| is_dropped(&conflict.origin.partition));
    }

    fn take(&mut self, is_taken: impl Fn(&Conflict) -> bool) -> Vec<Conflict> {
        let mut taken = Vec::new();
        self.held.retain(|_, held| {
            taken.extend(
                held.extract_if(|_, conflict| is_taken(conflict)).map(|(_, conflict)| conflict),
            );
            !held.is_empty()
        });
        self.bytes -= taken.iter().map(Conflict::bytes).sum::<usize>();
        taken
    }

    pub(super) fn origins(&self) -> impl Iterator<Item = &Origin> {
        self.held.values().flat_map(HashMap::values).map(|conflict| &conflict.origin)
    }
}
