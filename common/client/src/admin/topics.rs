//! Creating, describing and growing topics.
//!
//! Topic deletion. A retry never deletes a topic that was recreated under the same name.
//!
//! Partition sizes.

use std::collections::{BTreeMap, HashMap};

use protocol::messages::create_partitions_request::CreatePartitionsTopic;
use protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::delete_topics_request::DeleteTopicState;
use protocol::messages::delete_topics_response::DeletableTopicResult;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::metadata_response::MetadataResponseTopic;
use protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeLogDirsRequest,
    MetadataRequest,
};
use protocol::{ApiKey, ErrorCode, Str, Uuid};

use super::Admin;
use crate::cluster::{Lane, Retry};
use crate::{ApiError, ClientError, TopicPartition};

/// From this version on topics are deleted by name or id.
const FIRST_DELETE_BY_STATE: i16 = 6;

/// A topic to be created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewTopic {
    /// Topic name.
    pub name: String,
    /// Number of partitions; -1 for the broker's default.
    pub partitions: i32,
    /// Replication factor, or -1 for the broker's default.
    pub replication_factor: i16,
    /// Configs that differ from the broker's defaults, by Kafka's keys.
    pub configs: BTreeMap<String, String>,
}

impl NewTopic {
    /// Creates a topic specification with the broker's defaults.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), partitions: -1, replication_factor: -1, configs: BTreeMap::new() }
    }

    /// Sets the number of partitions.
    pub fn with_partitions(mut self, partitions: i32) -> Self {
        self.partitions = partitions;
        self
    }

    /// Adds a topic config.
    pub fn with_config(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.configs.insert(key.into(), value.into());
        self
    }
}

/// Description of a topic, or the error describing it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicDescription {
    /// Topic name.
    pub name: String,
    /// Topic id. Zero if the broker does not support ids.
    pub topic_id: Uuid,
    /// Whether this is an internal topic.
    pub is_internal: bool,
    /// Partitions, ordered by index.
    pub partitions: Vec<PartitionInfo>,
    /// Set when the topic cannot be described; `UNKNOWN_TOPIC_OR_PARTITION` when there is none of
    /// that name.
    pub error: Option<ApiError>,
}

/// A partition of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionInfo {
    /// Partition index.
    pub id: i32,
    /// Leader id. Negative if there is no leader.
    pub leader: i32,
    /// Epoch of the leader; -1 when not known.
    pub leader_epoch: i32,
    /// Assigned replicas.
    pub replicas: Vec<i32>,
    /// In-sync replicas.
    pub isr: Vec<i32>,
    /// Offline replicas.
    pub offline: Vec<i32>,
}

/// An entry in the list of topics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicListing {
    /// Topic name.
    pub name: String,
    /// Topic id.
    pub topic_id: Uuid,
    /// Whether this is an internal topic.
    pub is_internal: bool,
}

/// Per-topic results of a request.
pub(super) type PerTopic = Vec<(String, Result<(), ApiError>)>;

fn describe(topic: MetadataResponseTopic) -> TopicDescription {
    let mut partitions: Vec<PartitionInfo> = topic
        .partitions
        .into_iter()
        .map(|p| PartitionInfo {
            id: p.partition_index,
            leader: p.leader_id,
            leader_epoch: p.leader_epoch,
            replicas: p.replica_nodes,
            isr: p.isr_nodes,
            offline: p.offline_replicas,
        })
        .collect();
    partitions.sort_by_key(|p| p.id);
    TopicDescription {
        name: topic.name.map(|n| n.to_string()).unwrap_or_default(),
        topic_id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions,
        error: ApiError::check(topic.error_code).err(),
    }
}

/// Returns a topic's result. An unknown id means that an earlier attempt deleted it.
fn outcome(
    result: &DeletableTopicResult,
    names: &[String],
    ids: &[Uuid],
) -> (String, Result<(), ApiError>) {
    let by_id = || {
        let at = ids.iter().position(|id| !id.is_zero() && *id == result.topic_id)?;
        names.get(at).cloned()
    };
    let name = result.name.as_ref().map(ToString::to_string).or_else(by_id).unwrap_or_default();
    let outcome = match ErrorCode(result.error_code) {
        ErrorCode::UNKNOWN_TOPIC_ID => Ok(()),
        _ => ApiError::check_with(result.error_code, result.error_message.as_ref()),
    };
    (name, outcome)
}

impl Admin {
    pub(super) fn timeout_ms(&self) -> i32 {
        i32::try_from(self.client.config().request_timeout_ms).unwrap_or(i32::MAX)
    }

    /// Creates topics. An existing topic yields a per-topic `TOPIC_ALREADY_EXISTS`.
    pub async fn create_topics(&self, topics: Vec<NewTopic>) -> Result<PerTopic, ClientError> {
        let creatable = |topic: NewTopic| CreatableTopic {
            name: topic.name.into(),
            num_partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            configs: topic
                .configs
                .into_iter()
                .map(|(name, value)| CreatableTopicConfig {
                    name: name.into(),
                    value: Some(value.into()),
                })
                .collect(),
            ..Default::default()
        };
        let request = CreateTopicsRequest {
            topics: topics.into_iter().map(creatable).collect(),
            timeout_ms: self.timeout_ms(),
            ..Default::default()
        };
        let response =
            self.call_until(&request, |r| r.topics.iter().map(|t| t.error_code).collect()).await?;
        let results = response.topics.iter();
        Ok(results
            .map(|t| {
                (t.name.to_string(), ApiError::check_with(t.error_code, t.error_message.as_ref()))
            })
            .collect())
    }

    /// Grows topics to a total number of partitions.
    pub async fn create_partitions(
        &self,
        totals: &[(String, i32)],
    ) -> Result<PerTopic, ClientError> {
        let topic = |(name, count): &(String, i32)| CreatePartitionsTopic {
            name: name.into(),
            count: *count,
            // Kafka's default, an empty list, would mean manual assignment.
            assignments: None,
        };
        let request = CreatePartitionsRequest {
            topics: totals.iter().map(topic).collect(),
            timeout_ms: self.timeout_ms(),
            ..Default::default()
        };
        let response =
            self.call_until(&request, |r| r.results.iter().map(|t| t.error_code).collect()).await?;
        let results = response.results.iter();
        Ok(results
            .map(|t| {
                (t.name.to_string(), ApiError::check_with(t.error_code, t.error_message.as_ref()))
            })
            .collect())
    }

    /// Retries while all results report that the controller has moved or is unavailable.
    async fn call_until<R: protocol::Request>(
        &self,
        request: &R,
        codes: impl Fn(&R::Response) -> Vec<i16>,
    ) -> Result<R::Response, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            let response = self.call(request).await?;
            let codes = codes(&response);
            let elsewhere = |c: &i16| ErrorCode(*c) == ErrorCode::NOT_CONTROLLER;
            if codes.is_empty() || !codes.iter().all(elsewhere) {
                return Ok(response);
            }
            if retry.again(ErrorCode::NOT_CONTROLLER.into()).await.is_err() {
                return Ok(response);
            }
        }
    }

    /// Lists all topics, sorted by name.
    pub async fn list_topics(&self) -> Result<Vec<TopicListing>, ClientError> {
        let mut listed: Vec<TopicListing> = self
            .topic_metadata(None)
            .await?
            .into_iter()
            .map(|t| TopicListing {
                name: t.name.map(|n| n.to_string()).unwrap_or_default(),
                topic_id: t.topic_id,
                is_internal: t.is_internal,
            })
            .collect();
        listed.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(listed)
    }

    /// Describes topics in request order, without auto-creating them.
    pub async fn describe_topics(
        &self,
        names: &[String],
    ) -> Result<Vec<TopicDescription>, ClientError> {
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let found = self.topic_metadata(Some(names)).await?;
        let mut described: BTreeMap<String, TopicDescription> = found
            .into_iter()
            .filter_map(|t| Some((t.name.as_ref()?.to_string(), describe(t))))
            .collect();
        let unknown = |name: &String| TopicDescription {
            name: name.clone(),
            topic_id: Uuid::ZERO,
            is_internal: false,
            partitions: Vec::new(),
            error: Some(ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        };
        Ok(names.iter().map(|n| described.remove(n).unwrap_or_else(|| unknown(n))).collect())
    }

    async fn topic_metadata(
        &self,
        names: Option<&[String]>,
    ) -> Result<Vec<MetadataResponseTopic>, ClientError> {
        let topic =
            |n: &String| MetadataRequestTopic { name: Some(n.into()), ..Default::default() };
        let request = MetadataRequest {
            topics: names.map(|names| names.iter().map(topic).collect()),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        Ok(self.call(&request).await?.topics)
    }

    /// Deletes topics by name.
    pub async fn delete_topics(&self, names: &[String]) -> Result<PerTopic, ClientError> {
        let described = self.describe_topics(names).await?;
        let ids: Vec<Uuid> = described.into_iter().map(|topic| topic.topic_id).collect();
        // Delete by name first: a lagging broker may report the id of an earlier topic.
        let mut known = vec![Uuid::ZERO; names.len()];
        let mut retry = Retry::new(&self.client);
        loop {
            let error = match self.delete_topics_once(names, &known).await {
                Ok(results) => return Ok(results),
                Err(e) => e,
            };
            retry.again(error).await?;
            // The topics may already have been deleted and recreated.
            known.clone_from(&ids);
        }
    }

    /// Makes one attempt, by id if non-zero and otherwise by name.
    async fn delete_topics_once(
        &self,
        names: &[String],
        ids: &[Uuid],
    ) -> Result<PerTopic, ClientError> {
        let connection = self.client.any_connection().await?;
        let by_state =
            connection.version(ApiKey::DeleteTopics).is_some_and(|v| v >= FIRST_DELETE_BY_STATE);
        let mut request =
            DeleteTopicsRequest { timeout_ms: self.timeout_ms(), ..Default::default() };
        if by_state {
            let state = |(name, id): (&String, &Uuid)| DeleteTopicState {
                name: id.is_zero().then(|| name.into()),
                topic_id: *id,
            };
            request.topics = names.iter().zip(ids).map(state).collect();
        } else {
            request.topic_names = names.iter().map(Str::from).collect();
        }
        let response = connection.call(&request).await?;
        Ok(response.responses.iter().map(|result| outcome(result, names, ids)).collect())
    }

    /// Returns the size in bytes of each partition's largest replica. Sends DescribeLogDirs to
    /// every broker.
    pub async fn partition_sizes(&self) -> Result<HashMap<TopicPartition, u64>, ClientError> {
        let mut sizes = HashMap::new();
        for broker in self.describe_cluster().await?.brokers {
            let request = DescribeLogDirsRequest { topics: None };
            let answer = self.client.call_node(broker.id, Lane::SHARED, &request, i16::MAX).await?;
            for topic in answer.results.into_iter().flat_map(|folder| folder.topics) {
                let name = Str::copy(&topic.name);
                for partition in topic.partitions {
                    let key = TopicPartition::new(name.clone(), partition.partition_index);
                    let bytes = u64::try_from(partition.partition_size).unwrap_or(0);
                    let size = sizes.entry(key).or_default();
                    *size = bytes.max(*size);
                }
            }
        }
        Ok(sizes)
    }
}
