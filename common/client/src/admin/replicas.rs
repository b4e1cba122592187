//! Log directories and reassignments of replicas.

use std::collections::{BTreeMap, HashMap};

use protocol::Str;
use protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;
use protocol::messages::{DescribeLogDirsRequest, ListPartitionReassignmentsRequest};

use super::Admin;
use crate::cluster::Lane;
use crate::types::by_topic;
use crate::{ApiError, ClientError, TopicPartition};

/// A log directory of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogDirDescription {
    /// Absolute path.
    pub path: String,
    /// Set if the directory is offline.
    pub error: Option<ApiError>,
    /// Size of the volume, or -1 before Kafka 3.3.
    pub total_bytes: i64,
    /// Free space of the volume, or -1 before Kafka 3.3.
    pub usable_bytes: i64,
    /// Replicas in the directory.
    pub replicas: BTreeMap<TopicPartition, ReplicaInfo>,
}

/// A replica in a log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaInfo {
    /// Size in bytes.
    pub size: i64,
    /// Whether this is the destination of a move between directories.
    pub is_future: bool,
}

/// A reassignment in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionReassignment {
    /// Current replicas, including those being added or removed.
    pub replicas: Vec<i32>,
    /// Replicas being added.
    pub adding_replicas: Vec<i32>,
    /// Replicas being removed.
    pub removing_replicas: Vec<i32>,
}

fn decode_log_dir(dir: DescribeLogDirsResult) -> LogDirDescription {
    let mut replicas = BTreeMap::new();
    for topic in dir.topics {
        let name = Str::copy(&topic.name);
        replicas.extend(topic.partitions.iter().map(|p| {
            let info = ReplicaInfo { size: p.partition_size, is_future: p.is_future_key };
            (TopicPartition::new(name.clone(), p.partition_index), info)
        }));
    }
    LogDirDescription {
        path: dir.log_dir.into(),
        error: ApiError::check(dir.error_code).err(),
        total_bytes: dir.total_bytes,
        usable_bytes: dir.usable_bytes,
        replicas,
    }
}

impl Admin {
    /// Describes a broker's log directories, with the replicas of the given partitions or of all.
    pub async fn describe_log_dirs(
        &self,
        broker: i32,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<LogDirDescription>, ClientError> {
        let topics = partitions.map(|ids| {
            let topics = by_topic(ids.iter().map(|id| (id.topic.clone(), id.partition)));
            let topic = |(topic, partitions)| DescribableLogDirTopic { topic, partitions };
            topics.into_iter().map(topic).collect()
        });
        let response = self.request(Some(broker), &DescribeLogDirsRequest { topics }).await?;
        ApiError::check(response.error_code)?;
        Ok(response.results.into_iter().map(decode_log_dir).collect())
    }

    /// Returns the size in bytes of each partition's largest replica. Sends DescribeLogDirs to
    /// every broker.
    pub async fn partition_sizes(&self) -> Result<HashMap<TopicPartition, u64>, ClientError> {
        let mut sizes = HashMap::new();
        for broker in self.describe_cluster().await?.brokers {
            let request = DescribeLogDirsRequest { topics: None };
            let response =
                self.client.call_node(broker.id, Lane::SHARED, &request, i16::MAX).await?;
            let dirs = response.results.into_iter().map(decode_log_dir);
            for (id, replica) in dirs.flat_map(|dir| dir.replicas) {
                let size = sizes.entry(id).or_default();
                *size = u64::try_from(replica.size).unwrap_or(0).max(*size);
            }
        }
        Ok(sizes)
    }

    /// Lists the reassignments in progress. The controller may take `timeout_ms`, or by default a
    /// minute.
    pub async fn list_partition_reassignments(
        &self,
        timeout_ms: Option<i32>,
    ) -> Result<Vec<(TopicPartition, PartitionReassignment)>, ClientError> {
        let mut request = ListPartitionReassignmentsRequest::default();
        request.timeout_ms = timeout_ms.unwrap_or(request.timeout_ms);
        let response = self.call(&request).await?;
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        let reassignments = response.topics.into_iter().flat_map(|topic| {
            topic.partitions.into_iter().map(move |p| {
                let reassignment = PartitionReassignment {
                    replicas: p.replicas,
                    adding_replicas: p.adding_replicas,
                    removing_replicas: p.removing_replicas,
                };
                (TopicPartition::new(topic.name.clone(), p.partition_index), reassignment)
            })
        });
        Ok(reassignments.collect())
    }
}
