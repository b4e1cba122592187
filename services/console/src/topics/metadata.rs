//! Topic metadata and partition offsets.
//!
//! These functions neither cache metadata nor wait for a leader, so an offline partition does not
//! delay a page.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::time::Duration;

use client::{
    ApiError, Client, ClientError, ConfigResourceType, DescribeConfigsOptions, Isolation,
    OffsetSpec, PartitionInfo, TopicDescription, TopicPartition, TopicQuery,
};
use futures_util::future::join_all;
use health::cluster::{Partition, Quorum};
use protocol::{ErrorCode, Str, Uuid};

/// Requests for the controller hang while it is unavailable.
pub(crate) const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(3);
const MIN_ISR: &str = "min.insync.replicas";

/// A topic that the user may describe.
#[derive(Debug, Default)]
pub(crate) struct Topic {
    pub(crate) name: Str,
    pub(crate) id: Uuid,
    pub(crate) is_internal: bool,
    /// Partitions, ordered by index.
    pub(crate) partitions: Vec<PartitionInfo>,
    /// Unknown until [`read_min_isr`] sets it.
    pub(crate) min_isr: Option<usize>,
    /// The replicas that reassignments are adding, by partition. [`read_reassignments`] sets them.
    adding: HashMap<i32, Vec<i32>>,
}

impl Topic {
    fn new(topic: TopicDescription) -> Result<Self, ClientError> {
        let TopicDescription { name, topic_id: id, is_internal, partitions, error } = topic;
        check(error.map_or(0, |error| error.code.0), &name)?;
        Ok(Self { name: name.into(), id, is_internal, partitions, ..Self::default() })
    }

    /// Returns the replication state of each partition.
    pub(crate) fn replication(&self) -> impl Iterator<Item = Partition<'_>> {
        self.partitions.iter().map(|partition| Partition {
            topic: &self.name,
            index: partition.id,
            leader: partition.leader,
            replicas: &partition.replicas,
            isr: &partition.isr,
            offline: &partition.offline,
            adding: self.adding.get(&partition.id).map_or_default(Vec::as_slice),
            min_isr: self.min_isr,
        })
    }

    /// Returns the location of each partition.
    pub(crate) fn logs(&self) -> Vec<Log> {
        let log = |partition: &PartitionInfo| Log {
            id: TopicPartition::new(self.name.clone(), partition.id),
            topic_id: self.id,
            leader: partition.leader,
        };
        self.partitions.iter().map(log).collect()
    }
}

/// The location of a partition's log.
#[derive(Debug, Clone)]
pub(crate) struct Log {
    pub(crate) id: TopicPartition,
    pub(crate) topic_id: Uuid,
    /// Negative if the partition is offline.
    pub(crate) leader: i32,
}

/// Converts an error code to an error that names the topic.
pub(crate) fn check(code: i16, topic: &str) -> Result<(), ClientError> {
    ErrorCode(code).ok().map_err(|code| {
        ApiError { code, message: Some(format!("topic \"{topic}\": {}", code.message())) }.into()
    })
}

/// Describes one topic.
pub(crate) async fn topic(client: &Client, name: &str) -> Result<Topic, ClientError> {
    let found = client.admin().query_topics(TopicQuery::by_names([name])).await?.pop();
    Topic::new(found.ok_or(ClientError::Incomplete("the topic"))?)
}

/// Describes the named topics, or all, sorted by name. Omits missing and unauthorized topics.
pub(crate) async fn topics(
    client: &Client,
    names: Option<&[Str]>,
) -> Result<Vec<Topic>, ClientError> {
    let query = names.map_or_else(TopicQuery::all, TopicQuery::by_names);
    let mut topics: Vec<_> =
        client.admin().query_topics(query).await?.into_iter().flat_map(Topic::new).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(topics)
}

/// Sets the minimum ISR of the topics whose configuration the user may read.
pub(crate) async fn read_min_isr(client: &Client, topics: Vec<&mut Topic>) {
    if topics.is_empty() {
        return;
    }
    let names: Vec<_> = topics.iter().map(|topic| topic.name.to_string()).collect();
    let options = DescribeConfigsOptions::default().keys(&[MIN_ISR]);
    let results =
        client.admin().describe_configs(ConfigResourceType::Topic, &names, &options).await;
    let values = results.into_iter().flatten().filter_map(|(name, configs)| {
        let value = configs.ok()?.into_iter().find(|config| config.name == MIN_ISR)?.value?;
        Some((name, value.parse().ok()?))
    });
    let values: HashMap<String, usize> = values.collect();
    for topic in topics {
        topic.min_isr = values.get(&*topic.name).copied();
    }
}

/// Finds the replicas that are out of sync only because a reassignment is adding them.
pub(crate) async fn read_reassignments(client: &Client, quorum: &Quorum, topics: &mut [Topic]) {
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    // Describing the quorum needs the same permission and a controller too.
    if !matches!(quorum, Quorum::Active { .. })
        || partitions.all(|it| it.isr.len() == it.replicas.len())
    {
        return;
    }
    let admin = client.admin();
    let listed = tokio::time::timeout(CONTROLLER_TIMEOUT, admin.list_partition_reassignments(None));
    let Ok(Ok(reassignments)) = listed.await else { return };
    let mut by_name: HashMap<_, _> = topics.iter_mut().map(|it| (it.name.clone(), it)).collect();
    for (id, reassignment) in reassignments {
        if let Some(topic) = by_name.get_mut(&id.topic) {
            topic.adding.insert(id.partition, reassignment.adding_replicas);
        }
    }
}

/// Returns the names of topics. Omits missing and unauthorized topics.
pub(crate) async fn names(
    client: &Client,
    ids: HashSet<Uuid>,
) -> Result<HashMap<Uuid, Str>, ClientError> {
    let topics = client.admin().query_topics(TopicQuery::by_ids(ids)).await?;
    Ok(topics.into_iter().flat_map(Topic::new).map(|topic| (topic.id, topic.name)).collect())
}

/// Offsets by partition. Unavailable partitions are absent.
pub(crate) type Offsets = HashMap<TopicPartition, i64>;

/// Returns the offset that `spec` selects in each log, or -1 if there is none.
pub(crate) async fn offsets(
    client: &Client,
    logs: &[Log],
    spec: OffsetSpec,
    isolation: Isolation,
) -> Offsets {
    let mut by_leader = BTreeMap::<i32, Vec<_>>::new();
    for log in logs.iter().filter(|log| log.leader >= 0) {
        by_leader.entry(log.leader).or_default().push((log.id.clone(), spec));
    }
    let responses = by_leader.into_iter().map(|(leader, specs)| async move {
        client.admin().list_offsets_at(leader, &specs, isolation).await
    });
    let results = join_all(responses).await.into_iter().flatten().flatten();
    results.filter_map(|(id, result)| Some((id, result.ok()?.offset))).collect()
}

/// Returns the range of offsets in each available log.
pub(crate) async fn ranges(
    client: &Client,
    logs: &[Log],
    isolation: Isolation,
) -> HashMap<TopicPartition, Range<i64>> {
    let (starts, ends) = tokio::join!(
        offsets(client, logs, OffsetSpec::Earliest, isolation),
        offsets(client, logs, OffsetSpec::Latest, isolation)
    );
    let range =
        |(id, start): (TopicPartition, i64)| ends.get(&id).map(|end| (id, start..start.max(*end)));
    starts.into_iter().filter_map(range).collect()
}
