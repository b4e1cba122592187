//! Makes topics that a worker needs.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Admin, NewTopic};
use protocol::ErrorCode;

use super::topic_log::StoreError;

/// How long to wait before a topic that could not be made is tried again.
const BACK_OFF: Duration = Duration::from_millis(500);

/// A topic as it should be made when it does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSpec {
    pub name: String,
    pub partitions: i32,
    /// -1 is the broker's default.
    pub replication_factor: i16,
    pub configs: BTreeMap<String, String>,
}

impl TopicSpec {
    /// One of a worker's internal topics: compacted, so that the last word on each key stays.
    pub fn internal(name: &str, partitions: i32, replication_factor: i16) -> TopicSpec {
        let configs = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        TopicSpec { name: name.to_owned(), partitions, replication_factor, configs }
    }

    /// Makes the topic; true when it was not there before.
    ///
    /// # Errors
    /// When the broker refuses, or cannot be reached.
    pub async fn create(&self, admin: &Admin) -> Result<bool, StoreError> {
        let new = NewTopic {
            name: self.name.clone(),
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            configs: self.configs.clone(),
        };
        let results = admin.create_topics(vec![new]).await?;
        match results.into_iter().next() {
            Some((_, Err(error))) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                // Kafka's brokers refuse a user who may only write to the topic, also when it exists.
                if !error.code.is_retriable() && self.exists(admin).await? {
                    return Ok(false);
                }
                Err(StoreError::Create { topic: self.name.clone(), error })
            }
            Some((_, Err(_))) => Ok(false),
            _ => Ok(true),
        }
    }

    async fn exists(&self, admin: &Admin) -> Result<bool, StoreError> {
        match admin.describe_topics(std::slice::from_ref(&self.name)).await {
            Ok(described) => Ok(described.iter().any(|topic| topic.error.is_none())),
            Err(error) if error.is_retriable() => Err(error.into()),
            Err(_) => Ok(false),
        }
    }

    /// As [`TopicSpec::create`], however long the brokers are away: a task that needs the topic must not fail for that. It waits
    /// about `for_more_brokers` while there are too few: one that has just started answers before it may hold replicas.
    ///
    /// # Errors
    /// When the broker refuses for good.
    pub(crate) async fn create_when_possible(
        &self,
        admin: &Admin,
        mut for_more_brokers: Duration,
    ) -> Result<bool, StoreError> {
        loop {
            match self.create(admin).await {
                Err(error) if error.is_retriable() => {
                    tracing::warn!(topic = self.name, %error, "trying again");
                }
                Err(StoreError::Create { error, .. })
                    if error.code == ErrorCode::INVALID_REPLICATION_FACTOR
                        && !for_more_brokers.is_zero() =>
                {
                    for_more_brokers = for_more_brokers.saturating_sub(BACK_OFF);
                }
                result => return result,
            }
            tokio::time::sleep(BACK_OFF).await;
        }
    }
}
