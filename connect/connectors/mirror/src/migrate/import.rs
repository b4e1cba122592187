//! Sends import requests to the target's partition leaders.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use client::{ApiError, Client, ClientError, TopicPartition};
use futures_util::future::try_join_all;
use protocol::messages::ProduceRequest;
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::records::IMPORT_ACKS;
use protocol::{ErrorCode, Str, Uuid};

use super::MigrateError;
use super::topics::Topic;
use crate::error::{ClusterError, ErrorContext};

/// Time that a leader waits for its followers. It is below the default request timeout.
const REPLICATION_TIMEOUT_MS: i32 = 20_000;

/// Writes batches to the partition leaders that were known when it was created.
pub(super) struct Importer<'a> {
    client: Client,
    topics: HashMap<&'a str, &'a Topic>,
    names: HashMap<Uuid, &'a str>,
}

impl<'a> Importer<'a> {
    pub(super) fn new(client: Client, topics: &'a [Topic]) -> Self {
        let name =
            |topic: &'a Topic| Some((topic.target.as_ref()?.description.topic_id, &*topic.name));
        let names = topics.iter().filter_map(name).collect();
        Self { client, topics: topics.iter().map(|topic| (&*topic.name, topic)).collect(), names }
    }

    /// Appends the batches, and waits until they are committed.
    pub(super) async fn write(
        &self,
        writes: Vec<(TopicPartition, Bytes)>,
    ) -> Result<(), MigrateError> {
        let Some((partition, error)) = self.send(writes).await?.pop() else { return Ok(()) };
        // These mean that the log end offset or `import.source` has changed.
        let stale_codes = [ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::POLICY_VIOLATION];
        Err(MigrateError::Request {
            is_retriable: error.code.is_retriable() || stale_codes.contains(&error.code),
            reason: format!("cannot write to {partition} on the target: {error}"),
        })
    }

    /// Returns whether every leader has left import mode. It probes them with empty import
    /// requests.
    pub(super) async fn has_left_import_mode(&self) -> Result<bool, ClusterError> {
        let partitions = self.topics.values().flat_map(|topic| topic.partitions());
        let errors =
            self.send(partitions.map(|partition| (partition, Bytes::new())).collect()).await?;
        Ok(errors.iter().all(|(_, error)| error.code == ErrorCode::POLICY_VIOLATION))
    }

    /// Returns the partitions that failed.
    async fn send(
        &self,
        writes: Vec<(TopicPartition, Bytes)>,
    ) -> Result<Vec<(TopicPartition, ApiError)>, ClusterError> {
        let (admin, action) = (self.client.admin(), "write to the target");
        let requests = self.requests(writes).context(action)?;
        let sent = requests.iter().map(|(leader, request)| admin.request(Some(*leader), request));
        let responses = try_join_all(sent).await.context(action)?;
        let mut errors = Vec::new();
        for topic in responses.into_iter().flat_map(|response| response.responses) {
            let name = self.names.get(&topic.topic_id).map_or(topic.name, |name| Str::copy(name));
            for partition in topic.partition_responses {
                if let Err(code) = ErrorCode(partition.error_code).ok() {
                    let error = ApiError {
                        code,
                        message: partition.error_message.map(|message| message.to_string()),
                    };
                    errors.push((TopicPartition::new(name.clone(), partition.index), error));
                }
            }
        }
        Ok(errors)
    }

    /// Returns one request per leader. Topic ids keep a write out of a recreated topic.
    fn requests(
        &self,
        writes: Vec<(TopicPartition, Bytes)>,
    ) -> Result<BTreeMap<i32, ProduceRequest>, ClientError> {
        let mut requests = BTreeMap::new();
        for (partition, records) in writes {
            let Some((topic_id, leader)) = self.route(&partition) else {
                return Err(ClientError::NoLeader(partition));
            };
            let request = requests.entry(leader).or_insert_with(|| ProduceRequest {
                acks: IMPORT_ACKS,
                timeout_ms: REPLICATION_TIMEOUT_MS,
                ..ProduceRequest::default()
            });
            let data = PartitionProduceData { index: partition.partition, records: Some(records) };
            match request.topic_data.last_mut() {
                Some(last) if last.name == partition.topic => last.partition_data.push(data),
                _ => request.topic_data.push(TopicProduceData {
                    name: partition.topic,
                    topic_id,
                    partition_data: vec![data],
                }),
            }
        }
        Ok(requests)
    }

    fn route(&self, partition: &TopicPartition) -> Option<(Uuid, i32)> {
        let topic = &self.topics.get(partition.topic.as_str())?.target.as_ref()?.description;
        let leader = topic.partitions.get(usize::try_from(partition.partition).ok()?)?.leader;
        (leader >= 0).then_some((topic.topic_id, leader))
    }
}
