//! Creates, describes, grows and deletes topics.
//!
//! A retried deletion never deletes a topic that was recreated under the same name.

use std::collections::{BTreeMap, HashMap};

use protocol::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use protocol::messages::create_topics_response::CreatableTopicResult;
use protocol::messages::delete_topics_request::DeleteTopicState;
use protocol::messages::delete_topics_response::DeletableTopicResult;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::metadata_response::MetadataResponseTopic;
use protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest,
};
use protocol::{ApiKey, ErrorCode, Str, Uuid};
use security::acl::Operation;

use super::{Admin, AlterOptions};
use crate::cluster::Retry;
use crate::{ApiError, ClientError};

/// From this version on topics are deleted by name or id.
const FIRST_DELETE_VERSION_WITH_IDS: i16 = 6;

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

/// A topic to be created. Unlike [`NewTopic`], it supports manual replica assignments.
#[derive(Debug, Clone)]
#[must_use]
pub struct TopicSpec(CreatableTopic);

impl TopicSpec {
    /// Creates a specification. `None` selects the broker's default.
    pub fn new(name: &str, partitions: Option<i32>, replication_factor: Option<i16>) -> Self {
        Self(CreatableTopic {
            name: Str::copy(name),
            num_partitions: partitions.unwrap_or(-1),
            replication_factor: replication_factor.unwrap_or(-1),
            ..Default::default()
        })
    }

    /// Sets the brokers of each partition, by partition index.
    pub fn with_assignments(
        mut self,
        assignments: impl IntoIterator<Item = (i32, Vec<i32>)>,
    ) -> Self {
        let assignment = |(partition_index, broker_ids)| CreatableReplicaAssignment {
            partition_index,
            broker_ids,
        };
        self.0.assignments = assignments.into_iter().map(assignment).collect();
        self
    }

    /// Sets the topic configs. Brokers validate them, including missing values.
    pub fn with_configs(
        mut self,
        configs: impl IntoIterator<Item = (String, Option<String>)>,
    ) -> Self {
        let configs = configs.into_iter().map(|(name, value)| CreatableTopicConfig {
            name: name.into(),
            value: value.map(Str::from),
        });
        self.0.configs = configs.collect();
        self
    }
}

impl From<NewTopic> for TopicSpec {
    fn from(topic: NewTopic) -> Self {
        Self::new(&topic.name, Some(topic.partitions), Some(topic.replication_factor))
            .with_configs(topic.configs.into_iter().map(|(name, value)| (name, Some(value))))
    }
}

/// Partitions to be added to a topic.
#[derive(Debug, Clone)]
#[must_use]
pub struct NewPartitions(CreatePartitionsTopic);

impl NewPartitions {
    /// Grows `topic` to a total of `count` partitions.
    pub fn increase_to(topic: &str, count: i32) -> Self {
        // Kafka's default, an empty list, would mean manual assignment.
        Self(CreatePartitionsTopic { name: Str::copy(topic), count, assignments: None })
    }

    /// Sets the brokers of each new partition.
    pub fn with_assignments(mut self, assignments: impl IntoIterator<Item = Vec<i32>>) -> Self {
        let assignment = |broker_ids| CreatePartitionsAssignment { broker_ids };
        self.0.assignments = Some(assignments.into_iter().map(assignment).collect());
        self
    }
}

/// A selection of topics for [`Admin::query_topics`].
#[derive(Debug, Clone)]
#[must_use]
pub struct TopicQuery(pub(super) MetadataRequest);

impl TopicQuery {
    pub(super) fn new(topics: Option<Vec<MetadataRequestTopic>>) -> Self {
        Self(MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() })
    }

    /// Selects all topics that the user may describe.
    pub fn all() -> Self {
        Self::new(None)
    }

    /// Selects topics by name.
    pub fn by_names(names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let topics = names.into_iter().map(|name| MetadataRequestTopic {
            name: Some(Str::copy(name.as_ref())),
            ..Default::default()
        });
        Self::new(Some(topics.collect()))
    }

    /// Selects topics by id.
    pub fn by_ids(ids: impl IntoIterator<Item = Uuid>) -> Self {
        let topics = ids.into_iter().map(|topic_id| MetadataRequestTopic { topic_id, name: None });
        Self::new(Some(topics.collect()))
    }

    /// Allows the broker to create missing topics.
    pub fn allow_auto_creation(self, allow_auto_topic_creation: bool) -> Self {
        Self(MetadataRequest { allow_auto_topic_creation, ..self.0 })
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
pub(super) type PerTopic<T = ()> = Vec<(String, Result<T, ApiError>)>;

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
        name: topic.name.map_or_default(|n| n.to_string()),
        topic_id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions,
        error: ApiError::check(topic.error_code).err(),
    }
}

/// Returns a topic's result. An unknown id means that an earlier attempt deleted it.
fn deletion_result(
    result: &DeletableTopicResult,
    names: &[String],
    ids: &[Uuid],
) -> (String, Result<(), ApiError>) {
    let by_id = || {
        let index = ids.iter().position(|id| !id.is_zero() && *id == result.topic_id)?;
        names.get(index).cloned()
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
        let topics: Vec<TopicSpec> = topics.into_iter().map(TopicSpec::from).collect();
        let create = || self.create_topics_with(&topics, AlterOptions::default());
        let results = self.follow_controller(create).await?;
        Ok(results.into_iter().map(|(name, result)| (name, result.map(drop))).collect())
    }

    /// Like [`Admin::create_topics`], but returns the resulting settings, and does not retry
    /// `NOT_CONTROLLER`.
    pub async fn create_topics_with(
        &self,
        topics: &[TopicSpec],
        options: AlterOptions,
    ) -> Result<PerTopic<CreatableTopicResult>, ClientError> {
        let request = CreateTopicsRequest {
            topics: topics.iter().map(|topic| topic.0.clone()).collect(),
            timeout_ms: options.timeout_ms.unwrap_or(self.timeout_ms()),
            validate_only: options.validate_only,
        };
        let results = self.request(options.broker, &request).await?.topics.into_iter().map(|t| {
            let result = ApiError::check_with(t.error_code, t.error_message.as_ref());
            (t.name.to_string(), result.map(|()| t))
        });
        Ok(results.collect())
    }

    /// Grows topics to a total number of partitions.
    pub async fn create_partitions(
        &self,
        totals: &[(String, i32)],
    ) -> Result<PerTopic, ClientError> {
        let topics: Vec<_> =
            totals.iter().map(|(name, count)| NewPartitions::increase_to(name, *count)).collect();
        self.follow_controller(|| self.create_partitions_with(&topics, AlterOptions::default()))
            .await
    }

    /// Like [`Admin::create_partitions`], but does not retry `NOT_CONTROLLER`.
    pub async fn create_partitions_with(
        &self,
        topics: &[NewPartitions],
        options: AlterOptions,
    ) -> Result<PerTopic, ClientError> {
        let request = CreatePartitionsRequest {
            topics: topics.iter().map(|topic| topic.0.clone()).collect(),
            timeout_ms: options.timeout_ms.unwrap_or(self.timeout_ms()),
            validate_only: options.validate_only,
        };
        let results = self.request(options.broker, &request).await?.results.into_iter().map(|t| {
            (t.name.to_string(), ApiError::check_with(t.error_code, t.error_message.as_ref()))
        });
        Ok(results.collect())
    }

    /// Retries while all results report that the controller has moved or is unavailable.
    async fn follow_controller<T, F: Future<Output = Result<PerTopic<T>, ClientError>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> Result<PerTopic<T>, ClientError> {
        let mut retry = Retry::new(&self.client);
        loop {
            let results = attempt().await?;
            let has_moved = results.iter().all(|(_, result)| {
                result.as_ref().is_err_and(|error| error.code == ErrorCode::NOT_CONTROLLER)
            });
            if results.is_empty()
                || !has_moved
                || retry.backoff(ErrorCode::NOT_CONTROLLER.into()).await.is_err()
            {
                return Ok(results);
            }
        }
    }

    /// Lists all topics, sorted by name.
    pub async fn list_topics(&self) -> Result<Vec<TopicListing>, ClientError> {
        let topics = self.query_topics(TopicQuery::all()).await?.into_iter();
        let mut listed: Vec<TopicListing> = topics
            .map(|t| TopicListing {
                name: t.name,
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
        let topics = self.query_topics(TopicQuery::by_names(names)).await?;
        let mut described: BTreeMap<_, _> =
            topics.into_iter().map(|t| (t.name.clone(), t)).collect();
        let unknown = |name: &String| TopicDescription {
            name: name.clone(),
            topic_id: Uuid::ZERO,
            is_internal: false,
            partitions: Vec::new(),
            error: Some(ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        };
        Ok(names.iter().map(|n| described.remove(n).unwrap_or_else(|| unknown(n))).collect())
    }

    /// Describes the selected topics, in the broker's order. Bypasses the metadata cache.
    pub async fn query_topics(
        &self,
        query: TopicQuery,
    ) -> Result<Vec<TopicDescription>, ClientError> {
        Ok(self.call(&query.0).await?.topics.into_iter().map(describe).collect())
    }

    /// Returns the operations that the user may perform on each selected topic (KIP-430).
    pub async fn authorized_topic_operations(
        &self,
        query: TopicQuery,
    ) -> Result<HashMap<String, Vec<Operation>>, ClientError> {
        let request = MetadataRequest { include_topic_authorized_operations: true, ..query.0 };
        let topics = self.call(&request).await?.topics.into_iter().filter_map(|topic| {
            let bits = topic.topic_authorized_operations;
            let allowed =
                Operation::ALL.iter().filter(|operation| bits >> operation.code() & 1 == 1);
            Some((topic.name?.to_string(), allowed.copied().collect()))
        });
        Ok(topics.collect())
    }

    /// Deletes topics by name.
    pub async fn delete_topics(&self, names: &[String]) -> Result<PerTopic, ClientError> {
        let described = self.describe_topics(names).await?;
        let ids: Vec<Uuid> = described.into_iter().map(|topic| topic.topic_id).collect();
        // Delete by name first: a lagging broker may report the id of an earlier topic.
        let mut known_ids = vec![Uuid::ZERO; names.len()];
        let mut retry = Retry::new(&self.client);
        loop {
            let error = match self.delete_topics_once(names, &known_ids).await {
                Ok(results) => return Ok(results),
                Err(e) => e,
            };
            retry.backoff(error).await?;
            // The topics may already have been deleted and recreated.
            known_ids.clone_from(&ids);
        }
    }

    /// Makes one attempt, by id if non-zero and otherwise by name.
    async fn delete_topics_once(
        &self,
        names: &[String],
        ids: &[Uuid],
    ) -> Result<PerTopic, ClientError> {
        let connection = self.client.any_connection().await?;
        let supports_topic_ids = connection
            .version(ApiKey::DeleteTopics)
            .is_some_and(|v| v >= FIRST_DELETE_VERSION_WITH_IDS);
        let mut request =
            DeleteTopicsRequest { timeout_ms: self.timeout_ms(), ..Default::default() };
        if supports_topic_ids {
            let state = |(name, id): (&String, &Uuid)| DeleteTopicState {
                name: id.is_zero().then(|| name.into()),
                topic_id: *id,
            };
            request.topics = names.iter().zip(ids).map(state).collect();
        } else {
            request.topic_names = names.iter().map(Str::from).collect();
        }
        let response = connection.call(&request).await?;
        Ok(response.responses.iter().map(|result| deletion_result(result, names, ids)).collect())
    }
}
