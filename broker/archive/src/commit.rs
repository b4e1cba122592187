//! Builds the next restore point from its predecessor and the brokers' reports.

use std::collections::{BTreeMap, BTreeSet};

use archive_api::PointId;
use planted_bugs::planted;
use serde::{Deserialize, Serialize};

use crate::{Damage, DeletedTopic, Entry, Key, Point, Tail, Topic, TopicId, Writer};

const MAX_DELETED_TOPICS: usize = 1_000;
/// Precedes the point's number in the name of a backup with records that a leader has lost.
const TRUNCATED_PREFIX: &str = "truncated-";

/// The result of one broker's uploads for a point.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub partitions: Vec<PartitionReport>,
    pub tails: Vec<Tail>,
    /// The damaged objects that were uploaded again under their keys.
    #[serde(default)]
    pub repaired: Vec<Key>,
    /// Whether an entry has dropped archived records because its leader lacks them.
    #[serde(default)]
    pub has_truncated: bool,
    /// The damage that replicas have found before removing segments. The controller confirms it.
    #[serde(default)]
    pub suspected: Vec<Damage>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionReport {
    pub topic: TopicId,
    pub partition: i32,
    pub entry: Entry,
    /// The reason that the entry does not end at the cut, if any.
    pub problem: Option<String>,
}

/// A topic in the cluster's metadata.
#[derive(Debug, Clone)]
pub struct TopicState {
    pub id: TopicId,
    pub name: String,
    pub partitions: usize,
    pub replication_factor: usize,
    pub leader_epoch: i32,
    /// Whether the topic alone is being restored into the running cluster.
    pub is_restoring: bool,
    /// The first entries of a restored topic that shares its source's chunks.
    pub inherited: Vec<Entry>,
}

/// The inputs of the next point.
#[derive(Debug, Clone, Default)]
pub struct Commit {
    pub archive_id: String,
    pub cluster_id: String,
    /// The Unix time at which the cut was finished.
    pub time_ms: i64,
    /// The monotonic time since the previous point, or since this controller read it.
    pub elapsed_ms: i64,
    /// The reason that the cut is not consistent, if any.
    pub problem: Option<String>,
    pub brokers: usize,
    pub features: BTreeMap<String, i16>,
    pub metadata: Key,
    pub topics: Vec<TopicState>,
    pub reports: Vec<Report>,
    /// The backups that should exist, each with the Unix time of its request. A new one must have been
    /// requested before the cut.
    pub backups: BTreeMap<String, i64>,
    /// The points of this archive that running restores read.
    pub restore_sources: BTreeSet<u64>,
    /// The new start of the retained points, if it moves.
    pub oldest: Option<PointId>,
    /// The cluster's last promotion, with which a new archive begins.
    pub writer: Writer,
}

impl Commit {
    /// Returns the successor of `previous`, which is the default point for an empty archive.
    pub fn apply_to(self, previous: &Point) -> Point {
        let (id, timeline) = previous.date_successor(self.time_ms, self.elapsed_ms);
        let sequence = id.sequence;
        let first = if sequence == 1 { id } else { previous.oldest };
        let oldest = self.oldest.unwrap_or(first);

        let has_truncated = self.reports.iter().any(|report| report.has_truncated);
        let mut tails = previous.tails.clone();
        let mut reported = BTreeMap::new();
        for report in self.reports {
            tails.extend(report.tails);
            let partitions = report.partitions.into_iter();
            reported.extend(partitions.map(|it| ((it.topic, it.partition), it)));
        }
        let (mut topics, problem) = merge_topics(previous, self.topics, reported);
        let partial_reason = problem.or(self.problem);
        let is_complete = partial_reason.is_none();
        if is_complete {
            let included = topics.values_mut().filter(|topic| !topic.is_restoring);
            included.for_each(|topic| topic.last_complete = Some(id));
        }

        let entries = topics.values().flat_map(|topic| &topic.partitions);
        let spans: BTreeSet<_> =
            entries.filter_map(|it| it.tail).map(|it| (it.since, it.until)).collect();
        planted!(TailDroppedEarly, spans => BTreeSet::from_iter(spans.iter().map(|it| (it.0 + 1, it.1))));
        let is_used =
            |sequence| spans.iter().any(|(since, until)| (*since..=*until).contains(&sequence));
        tails.retain(|tail| tail.key.sequence().is_some_and(is_used));

        let backups = self.backups.iter().filter_map(|(name, &requested_ms)| {
            let point = previous.backup(name, requested_ms).or(is_complete.then_some(id))?;
            Some((name.clone(), point))
        });
        // The oldest point protects the chunks of a restored topic only once it has that topic.
        let mut restore_sources = previous.restore_sources.clone();
        restore_sources.retain(|_, last_use| *last_use >= oldest.sequence);
        let used = self.restore_sources.into_iter().filter(|source| previous.retains(*source));
        restore_sources.extend(used.map(|source| (source, sequence)));

        let writers = match sequence {
            1 => vec![Writer { archive_id: self.archive_id.clone(), since: id, ..self.writer }],
            _ => previous.writers(),
        };
        let mut point = Point {
            id,
            archive_id: self.archive_id,
            cluster_id: self.cluster_id,
            partial_reason,
            last_complete: if is_complete { Some(id) } else { previous.last_complete },
            oldest,
            backups: backups.collect(),
            backup_requests: self.backups,
            former_backups: previous.former_backups.clone(),
            restore_sources,
            brokers: self.brokers,
            features: self.features,
            metadata: self.metadata,
            topics,
            tails,
            deleted_topics: Vec::new(),
            token: None,
            timeline,
            scrubbed_ms: previous.scrubbed_ms,
            damage: Vec::new(),
            parent: None,
            writers,
            resumed_at: previous.resumed_at,
            is_final: false,
            is_fenced: false,
            followed: None,
        };
        if has_truncated {
            point.keep_as_backup(previous, TRUNCATED_PREFIX);
        }
        point.deleted_topics = deleted_topics(previous, &point);
        point
    }
}

impl Point {
    /// Returns the name and the point of the last backup with records that a leader has lost.
    pub fn last_truncation(&self) -> Option<(&str, u64)> {
        self.backups
            .iter()
            .map(|(name, id)| (name.as_str(), id.sequence))
            .filter(|(name, sequence)| *name == format!("{TRUNCATED_PREFIX}{sequence}"))
            .max_by_key(|(_, sequence)| *sequence)
    }
}

/// Returns the topics of the next point, and a description of the partitions that are behind.
fn merge_topics(
    previous: &Point,
    states: Vec<TopicState>,
    mut reported: BTreeMap<(TopicId, i32), PartitionReport>,
) -> (BTreeMap<TopicId, Topic>, Option<String>) {
    let mut topics = BTreeMap::new();
    let mut first_problem = None;
    let mut behind = 0;
    for state in states {
        let before = previous.topics.get(&state.id);
        let known = before.map_or(&state.inherited, |topic| &topic.partitions);
        let mut partitions = Vec::with_capacity(state.partitions);
        // Once the restore has ended, clients rely on the topic, so a complete point must have it.
        let may_lag = state.is_restoring && before.is_none_or(|topic| topic.is_restoring);
        let mut is_restoring = false;
        let mut is_behind = false;
        for (partition, at) in (0..).zip(0..state.partitions) {
            let (entry, problem) = match reported.remove(&(state.id, partition)) {
                Some(report) => (report.entry, report.problem),
                None => {
                    let entry = known.get(at).cloned().unwrap_or_default();
                    (entry, Some("no leader has reported it".to_owned()))
                }
            };
            planted!(LaggingPartitionIgnored, problem => None);
            is_restoring |= may_lag && problem.is_some();
            is_behind |= problem.is_some();
            if !may_lag && let Some(problem) = problem {
                first_problem
                    .get_or_insert_with(|| format!("{}-{partition}: {problem}", state.name));
                behind += 1;
            }
            partitions.push(entry);
        }
        let current_ms = before.and_then(|topic| topic.current_ms).unwrap_or(previous.id.time_ms);
        let topic = Topic {
            name: state.name,
            replication_factor: state.replication_factor,
            leader_epoch: state.leader_epoch,
            is_restoring,
            last_complete: before.and_then(|topic| topic.last_complete),
            current_ms: is_behind.then_some(current_ms),
            partitions,
        };
        topics.insert(state.id, topic);
    }
    let problem = first_problem.map(|first| match behind {
        1 => first,
        _ => format!("{behind} partitions are behind, such as {first}"),
    });
    (topics, problem)
}

pub(crate) fn deleted_topics(previous: &Point, next: &Point) -> Vec<DeletedTopic> {
    let removed = previous.topics.iter().filter(|(id, _)| !next.topics.contains_key(id));
    let removed = removed.filter_map(|(_, topic)| {
        Some(DeletedTopic { name: topic.name.clone(), point: topic.last_complete? })
    });
    let all = previous.deleted_topics.iter().cloned().chain(removed);
    let mut deleted: Vec<_> = all.filter(|topic| next.retains(topic.point.sequence)).collect();
    deleted.drain(..deleted.len().saturating_sub(MAX_DELETED_TOPICS));
    deleted
}
