//! Consumer lag in records and in seconds.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use client::{Client, ClientError, Isolation, TopicPartition};
use futures_util::future::join_all;
use protocol::messages::fetch_response::PartitionData;
use serde::Serialize;

use super::CONCURRENT_GROUPS;
use crate::records::reader::{Fetched, fetch};
use crate::topics::metadata::{self, Log, Topic};

/// Maximum number of fetches per group. Partitions that they do not cover have an unknown age.
const MAX_PROBES: usize = 32;
const PARTITIONS_PER_PROBE: usize = 256;
const PROBE_BYTES_PER_PARTITION: i32 = 16 << 10;

/// A group's progress in one partition.
#[derive(Debug, Clone)]
pub(crate) struct PartitionLag {
    pub(crate) log: Log,
    pub(crate) committed: Option<i64>,
    /// The offsets in the log, unless the partition is unavailable.
    pub(crate) range: Option<Range<i64>>,
    /// The first offset that may hold an unconsumed record.
    next: Option<i64>,
    age_seconds: Option<i64>,
}

impl PartitionLag {
    fn new(log: Log, committed: Option<i64>, range: Option<Range<i64>>) -> Self {
        let next = committed.zip(range.as_ref()).map(|(offset, range)| offset.max(range.start));
        Self { log, committed, range, next, age_seconds: None }
    }

    /// Returns the number of offsets from the first unconsumed record to the end.
    pub(crate) fn records(&self) -> Option<i64> {
        Some((self.range.as_ref()?.end - self.next?).max(0))
    }

    /// Returns the age of the first unconsumed record. It is unknown to a user who may not read the
    /// topic.
    pub(crate) fn seconds(&self) -> Option<i64> {
        if self.records()? == 0 { Some(0) } else { self.age_seconds }
    }

    /// Looks for the first unconsumed record in `data`. Returns whether to fetch again.
    fn observe(&mut self, data: PartitionData, now_ms: i64) -> bool {
        let (Some(next), 0) = (self.next, data.error_code) else { return false };
        let mut fetched = Fetched::new(data, next);
        let Ok(records) = fetched.take(i64::MAX, 1) else { return false };
        let Some(first) = records.first() else {
            self.next = Some(fetched.position);
            return self.records() > Some(0);
        };
        self.next = Some(first.offset);
        self.age_seconds = (first.timestamp >= 0).then(|| (now_ms - first.timestamp).max(0) / 1000);
        false
    }
}

/// The lag of several partitions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Lag {
    /// The sum over the partitions.
    pub(crate) records: Option<i64>,
    /// The maximum over the partitions.
    pub(crate) seconds: Option<i64>,
    /// Whether a partition could not be measured, which makes the values lower bounds.
    pub(crate) is_partial: bool,
}

impl Lag {
    pub(crate) fn total<'a>(partitions: impl IntoIterator<Item = &'a PartitionLag>) -> Self {
        let mut total = Self::default();
        for partition in partitions.into_iter().filter(|partition| partition.committed.is_some()) {
            if let Some(records) = partition.records() {
                total.records = Some(records.saturating_add(total.records.unwrap_or(0)));
            }
            total.seconds = total.seconds.max(partition.seconds());
            total.is_partial |= partition.seconds().is_none();
        }
        total.seconds = total.seconds.filter(|seconds| *seconds > 0 || !total.is_partial);
        total
    }
}

/// A group's partitions, each with its committed offset if it has one.
type Committed = BTreeMap<TopicPartition, Option<i64>>;

/// The leaders and offset ranges of partitions, fetched once for all groups on a page.
pub(crate) struct Logs {
    logs: HashMap<TopicPartition, Log>,
    ranges: HashMap<TopicPartition, Range<i64>>,
}

impl Logs {
    pub(crate) async fn fetch(client: &Client, groups: &[&Committed]) -> Result<Self, ClientError> {
        let mut wanted = BTreeSet::new();
        for committed in groups {
            wanted.extend(committed.keys());
        }
        let mut names: Vec<_> = wanted.iter().map(|id| id.topic.clone()).collect();
        names.dedup();
        let mut logs: Vec<_> =
            metadata::topics(client, Some(&names)).await?.iter().flat_map(Topic::logs).collect();
        logs.retain(|log| wanted.contains(&log.id));
        let ranges = metadata::ranges(client, &logs, Isolation::ReadUncommitted).await;
        Ok(Self { logs: logs.into_iter().map(|log| (log.id.clone(), log)).collect(), ranges })
    }

    /// Measures the lag behind the given offsets, in partition order. Omits deleted topics.
    pub(crate) async fn measure(
        &self,
        client: &Client,
        committed: &Committed,
    ) -> Vec<PartitionLag> {
        let mut partitions = Vec::new();
        for (id, offset) in committed {
            if let Some(log) = self.logs.get(id) {
                partitions.push(PartitionLag::new(
                    log.clone(),
                    *offset,
                    self.ranges.get(id).cloned(),
                ));
            }
        }
        probe(client, &mut partitions).await;
        partitions
    }
}

/// The committed offsets of several groups, and the logs that they read.
pub(crate) struct Snapshot {
    groups: HashMap<String, Result<Committed, ClientError>>,
    logs: Result<Logs, ClientError>,
}

impl Snapshot {
    pub(crate) async fn fetch(client: &Client, names: &[&str]) -> Self {
        let (admin, mut groups) = (client.admin(), HashMap::new());
        for chunk in names.chunks(CONCURRENT_GROUPS) {
            let results = join_all(chunk.iter().map(|name| admin.committed_offsets(name))).await;
            for (name, result) in chunk.iter().zip(results) {
                let committed: Result<Committed, _> =
                    result.map(|all| all.into_iter().map(|(id, at)| (id, Some(at))).collect());
                groups.insert((*name).to_owned(), committed);
            }
        }
        let readable: Vec<_> = groups.values().flatten().collect();
        let logs = Logs::fetch(client, &readable).await;
        Self { groups, logs }
    }

    /// Measures a group's lag in the partitions for which it has committed offsets.
    pub(crate) async fn lag(
        &self,
        client: &Client,
        group: &str,
    ) -> Result<Vec<PartitionLag>, ClientError> {
        let committed = self.groups.get(group).ok_or(ClientError::Incomplete("the group"))?;
        match (committed, &self.logs) {
            (Ok(committed), Ok(logs)) => Ok(logs.measure(client, committed).await),
            (Err(error), _) | (_, Err(error)) => Err(error.clone()),
        }
    }
}

/// Measures the lag of a single group.
pub(crate) async fn measure(
    client: &Client,
    committed: &Committed,
) -> Result<Vec<PartitionLag>, ClientError> {
    Ok(Logs::fetch(client, &[committed]).await?.measure(client, committed).await)
}

/// Reads the first unconsumed record of the lagging partitions, largest lag first.
async fn probe(client: &Client, partitions: &mut [PartitionLag]) {
    let mut pending: Vec<_> = partitions.iter_mut().filter(|lag| lag.records() > Some(0)).collect();
    for _ in 0..MAX_PROBES {
        pending.sort_by_key(|lag| std::cmp::Reverse(lag.records()));
        let Some(leader) = pending.first().map(|lag| lag.log.leader) else { return };
        let probed: Vec<_> = pending
            .extract_if(.., |lag| lag.log.leader == leader)
            .take(PARTITIONS_PER_PROBE)
            .collect();
        let positions: Vec<_> =
            probed.iter().map(|lag| (&lag.log, lag.next.unwrap_or(0))).collect();
        let results =
            fetch(client, &positions, PROBE_BYTES_PER_PARTITION, Isolation::ReadUncommitted).await;
        let now_ms = jiff::Timestamp::now().as_millisecond();
        for (lag, data) in probed.into_iter().zip(results.unwrap_or_default()) {
            if data.is_some_and(|data| lag.observe(data, now_ms)) {
                pending.push(lag);
            }
        }
    }
}
