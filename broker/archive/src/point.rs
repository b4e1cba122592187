//! Restore points.

use std::collections::{BTreeMap, BTreeSet};

use archive_api::{FormerBackup, PointId};
use planted_bugs::planted;
use protocol::Uuid;
use serde::{Deserialize, Serialize};

use crate::{Damage, Entry, Key, Tail, Timeline, Writer};

/// The most backups that [`Point::keep_as_backup`] adds to.
const MAX_BACKUPS: usize = 2_000;

/// The state of a cluster at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    pub id: PointId,
    pub archive_id: String,
    pub cluster_id: String,
    /// The reason that the point is partial. A complete point has every partition up to a consistent
    /// cut: each transaction is whole, and no committed position is ahead of its records.
    pub partial_reason: Option<String>,
    /// The newest complete point, which may be this one.
    pub last_complete: Option<PointId>,
    /// All points from this one are retained.
    pub oldest: PointId,
    pub backups: BTreeMap<String, PointId>,
    /// The Unix time of each backup's request, which distinguishes backups of the same name.
    #[serde(default)]
    pub backup_requests: BTreeMap<String, i64>,
    /// The backups of the clusters that this one was recovered from.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub former_backups: BTreeMap<String, FormerBackup>,
    /// The points that restores have used, each with the last point that a restore was running at.
    pub restore_sources: BTreeMap<u64, u64>,
    /// The number of registered brokers.
    pub brokers: usize,
    /// The object with the metadata records.
    pub metadata: Key,
    pub topics: BTreeMap<TopicId, Topic>,
    pub tails: Vec<Tail>,
    /// The deleted topics that a retained point has, the most recent last.
    pub deleted_topics: Vec<DeletedTopic>,
    /// Identifies the point in its cluster's [`Lineage`](crate::Lineage).
    #[serde(default)]
    pub token: Option<u64>,
    #[serde(default)]
    pub timeline: Timeline,
    /// The steady time at which a scrub last finished reading all records.
    #[serde(default)]
    pub scrubbed_ms: Option<i64>,
    /// The damaged objects of the retained points, as far as they are known.
    #[serde(default)]
    pub damage: Vec<Damage>,
    /// The token of the previous point, if this one continues it.
    #[serde(default)]
    pub parent: Option<u64>,
    /// Empty in a point of release 0.3.0. [`Point::writers`] completes it.
    #[serde(default)]
    pub writers: Vec<Writer>,
    /// The last point at which a cluster resumed from an older state, or 0. Equal leader epochs before
    /// and after it do not imply equal records.
    #[serde(default)]
    pub resumed_at: u64,
    /// Whether the point has everything that its cluster has acknowledged, and that cluster accepts no
    /// more writes.
    #[serde(default)]
    pub is_final: bool,
    /// Whether its cluster took it after finding that the peer had been promoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_fenced: bool,
    /// In a standby's archive, the point that its replicas had when this one was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub followed: Option<PointId>,
    /// The levels of the features that an administrator can turn off.
    #[serde(default)]
    pub features: BTreeMap<String, i16>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topic {
    pub name: String,
    pub replication_factor: usize,
    /// The highest leader epoch of any partition.
    pub leader_epoch: i32,
    /// Whether the topic's restore is running and it has not caught up. It then cannot be restored from this
    /// point, but does not make the point partial, which would suspend the backup of all others.
    pub is_restoring: bool,
    /// The last complete point that has the topic.
    pub last_complete: Option<PointId>,
    /// If a partition is behind, the Unix time of the last point at which none was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current_ms: Option<i64>,
    pub partitions: Vec<Entry>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedTopic {
    pub name: String,
    /// The last complete point that has the topic.
    pub point: PointId,
}

/// A topic id, which is stored in Kafka's text form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct TopicId(pub Uuid);

impl From<TopicId> for String {
    fn from(id: TopicId) -> Self {
        id.0.to_string()
    }
}

impl TryFrom<String> for TopicId {
    type Error = <Uuid as std::str::FromStr>::Err;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse().map(Self)
    }
}

impl Point {
    pub fn entry(&self, topic: TopicId, partition: i32) -> Option<&Entry> {
        self.topics.get(&topic)?.partitions.get(usize::try_from(partition).ok()?)
    }

    pub fn topic_named(&self, name: &str) -> Option<(TopicId, &Topic)> {
        self.topics.iter().find(|(_, topic)| topic.name == name).map(|(id, topic)| (*id, topic))
    }

    /// Returns the point of a backup, unless it belongs to an earlier backup of the same name.
    pub fn backup(&self, name: &str, requested_ms: i64) -> Option<PointId> {
        self.backups.get(name).copied().filter(|point| match self.backup_requests.get(name) {
            Some(recorded_ms) => *recorded_ms == requested_ms,
            None => point.time_ms >= requested_ms,
        })
    }

    /// Retains `previous`, whose records this point drops, as a backup. If it is partial, this also
    /// retains the complete point before it. Their names are `prefix` and their numbers.
    pub(crate) fn keep_as_backup(&mut self, previous: &Self, prefix: &str) {
        planted!(DroppedRecordsNotKept, return);
        for id in previous.last_complete.into_iter().chain([previous.id]) {
            let name = format!("{prefix}{}", id.sequence);
            if self.backups.len() < MAX_BACKUPS && !self.backups.contains_key(&name) {
                self.backup_requests.insert(name.clone(), id.time_ms);
                self.backups.insert(name, id);
            }
        }
    }

    /// Returns the retained points before [`Point::oldest`].
    pub fn pinned(&self) -> BTreeSet<u64> {
        planted!(PinnedPointCollected, return BTreeSet::new());
        let named = self.backups.values().chain(&self.last_complete).map(|id| id.sequence);
        let pinned = named.chain(self.restore_sources.keys().copied());
        pinned.filter(|sequence| *sequence < self.oldest.sequence).collect()
    }

    /// Returns whether point `sequence` and its objects still exist, if this point is the newest.
    pub fn retains(&self, sequence: u64) -> bool {
        (self.oldest.sequence..=self.id.sequence).contains(&sequence)
            || self.pinned().contains(&sequence)
    }
}
