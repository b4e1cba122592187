//! [`Coordinator`]: the groups of a partition of `__consumer_offsets`, as its leader keeps them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use groups::coordinator::Output;
use groups::record::{self, Entry};
use groups::{GroupSettings, Migration, Now, Replay, Shard};
use protocol::records::Batch;
use protocol::{Str, Uuid};
use quorum::MetadataImage;

use super::expiry::Expiries;
use super::group_configs::{configs, streams_configs};
use super::group_topics::GroupTopics;
use super::keyed::Place;
use super::message::Key;

pub(super) const SETTINGS: GroupSettings = GroupSettings {
    initial_rebalance_delay_ms: 80,
    min_session_timeout_ms: 100,
    max_session_timeout_ms: 60_000,
    max_size: 100,
};

/// What a broker runs for the partition. Who waits: address in the network, and request.
pub(super) type Groups = groups::Coordinator<(usize, u64)>;

/// Group, topic and partition, offset.
pub(super) type Offset = (usize, Key, i64);

/// What a coordinator knows under one leadership. A new one loads what its predecessors wrote before it serves.
#[derive(Debug)]
pub(super) struct Coordinator {
    pub(super) epoch: i32,
    is_compacted: bool,
    pub(super) loaded: bool,
    /// Which groups may change their protocol.
    pub(super) migration: Migration,
    /// Not loaded, because its log cannot be committed to its end; the shard holds what is committed.
    pub(super) read_only: bool,
    /// Since when its log cannot be.
    pub(super) since: Option<u64>,
    /// When offsets expire next.
    pub(super) sweep_at: u64,
    pub(super) groups: Groups,
    /// When groups are to be woken, by the clock of the machine.
    pub(super) wakes: BTreeSet<(u64, Str)>,
    /// Every offset that was loaded, for the checks.
    seen: BTreeSet<Offset>,
    /// Every record that was loaded, by its key, for the checks.
    records: BTreeSet<(Bytes, i64)>,
    /// Before this offset of the log everything is committed.
    committed_end: i64,
    /// Those that cannot be told yet, and where their records are.
    unseen: Vec<(i64, Offset)>,
    /// The only group whose offsets it has to know, for the checks.
    pub(super) answers_for: Option<usize>,
    /// When offsets were forgotten, for the checks.
    pub(super) expiries: Expiries,
}

/// A group's id.
pub(super) fn group_name(group: usize) -> Str {
    Str::from(format!("g{group}"))
}

/// What a record says that a group has committed.
pub(super) fn offset_in(entry: &Entry) -> Option<Offset> {
    let Entry::Offset { group, partition, committed: Some(committed), .. } = entry else {
        return None;
    };
    let group = group.strip_prefix('g')?.parse().ok()?;
    Some((group, (committed.topic_id, *partition), committed.offset))
}

impl Coordinator {
    /// `is_compacted`: records that a newer one has replaced may be missing.
    pub(super) fn new(epoch: i32, is_compacted: bool) -> Self {
        Self {
            epoch,
            is_compacted,
            loaded: false,
            migration: Migration::Bidirectional,
            read_only: false,
            since: None,
            sweep_at: 0,
            groups: Groups::new(Shard::default(), SETTINGS).0,
            wakes: BTreeSet::new(),
            seen: BTreeSet::new(),
            records: BTreeSet::new(),
            committed_end: 0,
            unseen: Vec::new(),
            answers_for: None,
            expiries: Expiries::default(),
        }
    }

    /// Takes what is in the log, as `broker::group::load` does. What comes later is newer.
    pub(super) fn load(
        &mut self,
        batches: &[Batch],
        now: Now,
        image: &Arc<MetadataImage>,
    ) -> Result<(), String> {
        self.read(batches, i64::MAX, now, image)?;
        (self.loaded, self.read_only) = (true, false);
        Ok(())
    }

    /// Takes what is in the log, of which only what lies before `committed_end` can be told.
    pub(super) fn show(
        &mut self,
        batches: &[Batch],
        committed_end: i64,
        now: Now,
        image: &Arc<MetadataImage>,
    ) -> Result<(), String> {
        self.read(batches, committed_end, now, image)?;
        self.read_only = true;
        Ok(())
    }

    fn read(
        &mut self,
        batches: &[Batch],
        committed_end: i64,
        now: Now,
        image: &Arc<MetadataImage>,
    ) -> Result<(), String> {
        let mut replay = Replay::default();
        (self.seen, self.expiries) = (BTreeSet::new(), Expiries::default());
        self.records.clear();
        self.unseen.clear();
        for batch in batches {
            if let Some(error) = replay.readable(batch, committed_end).first() {
                return Err(format!("a record of a group: {error}"));
            }
            if batch.header().is_transactional() {
                // The offsets of transactional producers are theirs to check.
                continue;
            }
            for record in batch.records().into_iter().flatten().flatten() {
                let Some(key) = &record.key else { continue };
                let entry = record::decode(key, record.value.as_ref(), record.offset);
                let entry = entry.map_err(|e| format!("a record of a group: {e}"))?;
                self.expiries.take(&entry, record.timestamp);
                self.expiries.see_member(key, record.value.is_none(), record.timestamp);
                self.records.insert((key.clone(), record.offset));
                self.unseen.extend(offset_in(&entry).map(|offset| (record.offset, offset)));
            }
        }
        let topics = Arc::new(GroupTopics(Arc::clone(image)));
        let configs = (configs(image, self.migration), streams_configs());
        let (groups, outputs) = Groups::with_configs(replay.finish(now), SETTINGS, configs, topics);
        self.groups = groups;
        for output in outputs {
            if let Output::WakeAt(group, at_ms) = output {
                self.wakes.insert((at_ms, group));
            }
        }
        self.see(committed_end);
        Ok(())
    }

    /// Everything before this offset of the log is committed.
    pub(super) fn committed(&mut self, end: i64, now: Now) {
        self.groups.committed(end, now);
        self.see(end);
    }

    fn see(&mut self, end: i64) {
        self.committed_end = end;
        let committed = self.unseen.extract_if(.., |(at, _)| *at < end);
        self.seen.extend(committed.map(|(_, offset)| offset));
    }

    /// Whether an offset was among what was loaded, or is of no concern. Compaction may have removed its record, which was at
    /// `place`, for a newer one of the same key.
    pub(super) fn has_seen(&self, offset: &Offset, place: Option<&Place>) -> bool {
        let is_replaced = |(key, at): &Place| {
            let newer = (key.clone(), *at)..(key.clone(), self.committed_end);
            self.records.range(newer).next().is_some()
        };
        self.answers_for.is_some_and(|group| group != offset.0)
            || self.seen.contains(offset)
            || (self.is_compacted && place.is_some_and(is_replaced))
    }

    /// Whether all that a group has written is committed.
    pub(super) fn is_certain(&self, group: usize) -> bool {
        !self.groups.is_uncertain(&group_name(group), |_, _| true)
    }

    /// What is committed for a partition of the topic that has this name and id now; -1: nothing. Without an id (a mistake on
    /// purpose) it is for whatever has the name.
    pub(super) fn offset(&self, group: usize, topic: (&str, Option<&Uuid>), index: i32) -> i64 {
        let committed = self.groups.offset(&group_name(group), topic, index);
        committed.map_or(-1, |committed| committed.offset)
    }
}
