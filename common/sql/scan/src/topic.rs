//! Requests for the metadata and the offsets of a topic, and their errors.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use client::{Client, ClientError, OffsetSpec, TopicPartition};
use protocol::messages::MetadataRequest;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::{ErrorCode, Str, Uuid};
use security::acl::Operation;
use sql_types::{Error, Result, SqlState};
use tokio::time::timeout;

/// The time for one request and its retries. It covers the election of a new leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The time to find out why a leader did not respond.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(1);
/// The authorized operations in the response of a broker that does not report them.
const UNREPORTED_OPERATIONS: i32 = i32::MIN;

/// An offset for each of some partitions.
pub(crate) type Offsets = BTreeMap<i32, i64>;

/// A topic that the user could read when it was described. One that is recreated is another topic.
#[derive(Clone, Debug)]
pub(crate) struct Topic {
    pub client: Client,
    pub name: Str,
    /// Zero if the brokers have no topic ids.
    pub id: Uuid,
}

/// The partitions of a topic.
#[derive(Debug)]
pub(crate) struct Partitions {
    pub count: i32,
    leaderless: Vec<i32>,
}

impl Topic {
    /// Describes a topic without creating it.
    pub(crate) async fn open(client: &Client, name: &str) -> Result<(Self, Partitions)> {
        let mut topic = Self { client: client.clone(), name: Str::copy(name), id: Uuid::ZERO };
        let Some((id, partitions)) = topic.describe().await? else {
            let message = format!("topic \"{name}\" does not exist");
            return Err(Error::new(SqlState::UndefinedTable, message));
        };
        topic.id = id;
        Ok((topic, partitions))
    }

    /// Checks that the topic still exists and that the user may still read it.
    pub(crate) async fn confirm(&self) -> Result<Partitions> {
        match self.describe().await? {
            Some((id, partitions)) if id == self.id => Ok(partitions),
            Some(_) => Err(self.recreated()),
            None => Err(self.changed("it was deleted")),
        }
    }

    async fn describe(&self) -> Result<Option<(Uuid, Partitions)>> {
        let topic = MetadataRequestTopic { name: Some(self.name.clone()), ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        let response = timeout(REQUEST_TIMEOUT, self.client.admin().request(None, &request))
            .await
            .map_err(|_| self.unavailable("no broker responds"))?
            .map_err(|error| self.failed(&error))?;
        let Some(topic) = response.topics.first() else { return Ok(None) };
        match ErrorCode(topic.error_code) {
            ErrorCode::NONE => {}
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::INVALID_TOPIC_EXCEPTION => {
                return Ok(None);
            }
            code => return Err(self.failed(&code.into())),
        }
        // A scan that needs no record never fetches, so no broker would reject it.
        let operations = topic.topic_authorized_operations;
        if operations != UNREPORTED_OPERATIONS && operations & (1 << Operation::Read.code()) == 0 {
            return Err(Error::topic_denied(&self.name));
        }
        let leaderless = topic.partitions.iter().filter(|partition| partition.leader_id < 0);
        let partitions = Partitions {
            count: topic.partitions.len().try_into().unwrap_or(i32::MAX),
            leaderless: leaderless.map(|partition| partition.partition_index).collect(),
        };
        Ok(Some((topic.topic_id, partitions)))
    }

    /// Updates the client's cache, which can have the id of an earlier topic with this name.
    pub(crate) async fn refresh(&self) -> Result<()> {
        let refresh = self.client.refresh_topics(std::slice::from_ref(&self.name));
        timeout(REQUEST_TIMEOUT, refresh).await.map_err(|_| self.unavailable("no broker responds"))
    }

    /// Returns the last stable offsets.
    pub(crate) async fn ends(&self, partitions: &[i32]) -> Result<Offsets> {
        let ids: Vec<_> = partitions.iter().map(|index| self.partition(*index)).collect();
        self.collect(partitions, self.client.admin().last_stable_offsets(&ids)).await
    }

    pub(crate) async fn offsets(&self, partitions: &[i32], spec: OffsetSpec) -> Result<Offsets> {
        let specs: Vec<_> = partitions.iter().map(|index| (self.partition(*index), spec)).collect();
        let request = async {
            let listed = self.client.admin().list_offsets(&specs).await.into_iter();
            listed.map(|(id, result)| (id, result.map(|it| it.offset))).collect()
        };
        self.collect(partitions, request).await
    }

    async fn collect(
        &self,
        partitions: &[i32],
        request: impl Future<Output = Vec<(TopicPartition, Result<i64, ClientError>)>>,
    ) -> Result<Offsets> {
        let error = match timeout(REQUEST_TIMEOUT, request).await {
            Ok(listed) => {
                let offsets = listed.into_iter().map(|(id, result)| Ok((id.partition, result?)));
                match offsets.collect::<Result<_, ClientError>>() {
                    Ok(offsets) => return Ok(offsets),
                    Err(error) => self.failed(&error),
                }
            }
            Err(_) => self.unavailable("the leader of a partition does not respond"),
        };
        let Ok(confirmed) = timeout(DIAGNOSIS_TIMEOUT, self.confirm()).await else {
            return Err(error);
        };
        match confirmed?.leaderless.iter().find(|index| partitions.contains(index)) {
            Some(index) => Err(self.unavailable(format_args!("partition {index} is offline"))),
            None => Err(error),
        }
    }

    pub(crate) fn partition(&self, index: i32) -> TopicPartition {
        TopicPartition::new(self.name.clone(), index)
    }

    pub(crate) fn failed(&self, error: &ClientError) -> Error {
        match error.code() {
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => Error::topic_denied(&self.name),
            _ if error.is_authentication() => {
                self.error(SqlState::InvalidAuthorizationSpecification, error)
            }
            _ if error.is_retriable() => self.unavailable(error),
            _ => self.error(SqlState::IoError, error),
        }
    }

    pub(crate) fn unavailable(&self, reason: impl Display) -> Error {
        self.error(SqlState::ConnectionFailure, reason)
            .with_hint("check the brokers, and run the query again")
    }

    pub(crate) fn recreated(&self) -> Error {
        self.changed("it was deleted and recreated")
    }

    /// Reports that records of the snapshot no longer exist.
    pub(crate) fn changed(&self, event: impl Display) -> Error {
        self.error(SqlState::SnapshotTooOld, format_args!("{event} during the query"))
            .with_hint("run the query again")
    }

    pub(crate) fn error(&self, state: SqlState, reason: impl Display) -> Error {
        Error::new(state, format!("cannot read topic \"{}\": {reason}", self.name))
    }
}
