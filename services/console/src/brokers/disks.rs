//! Log directories and the sizes of replicas.

use std::collections::{BTreeMap, BTreeSet};

use client::{Client, LogDirDescription, TopicPartition};
use futures_util::future::join_all;
use serde::Serialize;

use crate::topics::metadata::Topic;

/// The log directories of each broker. Omits brokers that are offline or deny the request.
pub(crate) struct LogDirs(BTreeMap<i32, Vec<LogDirDescription>>);

/// A summary of one log directory.
#[derive(Debug, Serialize)]
pub(super) struct Disk {
    path: String,
    is_offline: bool,
    pub(super) replicas: usize,
    pub(super) log_bytes: i64,
    /// The size of the volume, which Kafka reports since 3.3.
    total_bytes: Option<i64>,
    free_bytes: i64,
}

impl LogDirs {
    /// Describes the replicas of some topics.
    pub(crate) async fn describe_topics(client: &Client, topics: &[&Topic]) -> Self {
        let logs: Vec<_> = topics.iter().flat_map(|topic| topic.logs()).collect();
        let leaders = logs.iter().map(|log| log.leader).filter(|id| *id >= 0).collect();
        let partitions: Vec<_> = logs.into_iter().map(|log| log.id).collect();
        Self::describe(client, leaders, Some(&partitions)).await
    }

    pub(super) async fn describe(
        client: &Client,
        brokers: BTreeSet<i32>,
        partitions: Option<&[TopicPartition]>,
    ) -> Self {
        let responses = brokers.into_iter().map(|broker| async move {
            let dirs = client.admin().describe_log_dirs(broker, partitions).await.ok()?;
            (!dirs.is_empty()).then_some((broker, dirs))
        });
        Self(join_all(responses).await.into_iter().flatten().collect())
    }

    /// Returns the size of a broker's replica.
    pub(crate) fn size(&self, id: &TopicPartition, broker: i32) -> Option<i64> {
        let mut replicas = self.0.get(&broker)?.iter().filter_map(|dir| dir.replicas.get(id));
        replicas.find(|replica| !replica.is_future).map(|replica| replica.size)
    }

    pub(super) fn disks(&self, broker: i32) -> Option<Vec<Disk>> {
        let disk = |dir: &LogDirDescription| Disk {
            path: dir.path.clone(),
            is_offline: dir.error.is_some(),
            replicas: dir.replicas.values().filter(|replica| !replica.is_future).count(),
            log_bytes: dir.replicas.values().map(|replica| replica.size).sum(),
            total_bytes: Some(dir.total_bytes).filter(|bytes| *bytes > 0),
            free_bytes: dir.usable_bytes,
        };
        Some(self.0.get(&broker)?.iter().map(disk).collect())
    }
}
