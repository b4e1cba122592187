//! Topic creation.

use std::collections::BTreeMap;
use std::time::Duration;

use archive_api::topic_configs::{CONTENTS, POSITIONS, contents_by_name};
use client::{Admin, ClientError, ConfigOp, NewTopic};
use protocol::ErrorCode;

use super::topic_log::StoreError;

const BACKOFF: Duration = Duration::from_millis(500);

/// Settings for creating a missing topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSpec {
    pub name: String,
    pub partitions: i32,
    /// -1 is the broker's default.
    pub replication_factor: i16,
    pub configs: BTreeMap<String, String>,
}

impl TopicSpec {
    /// Returns the spec of a compacted internal topic.
    pub fn internal(name: &str, partitions: i32, replication_factor: i16) -> TopicSpec {
        let configs = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
        TopicSpec { name: name.to_owned(), partitions, replication_factor, configs }
    }

    /// Creates the topic. Returns `false` if it already exists.
    ///
    /// # Errors
    /// If the broker rejects the request or is unreachable.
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
                // Kafka rejects creation by a write-only user even if the topic exists.
                if !error.code.is_retriable() && self.exists(admin).await? {
                    return Ok(false);
                }
                Err(StoreError::Create { topic: self.name.clone(), error })
            }
            Some((_, Err(_))) => Ok(false),
            _ => Ok(true),
        }
    }

    /// Declares that the topic holds source offsets, unless its name shows that. Restore points then keep
    /// them behind their records. A failure is only logged, because the cluster may have no archive.
    pub(super) async fn declare_positions(&self, admin: &Admin) {
        if contents_by_name(&self.name) == Some(POSITIONS) {
            return;
        }
        if let Err(error) = self.set_if_supported(admin, CONTENTS, POSITIONS).await {
            tracing::warn!(
                topic = self.name, %error,
                "cannot set {CONTENTS}={POSITIONS}, so sources can skip records after a restore from an archive"
            );
        }
    }

    async fn set_if_supported(
        &self,
        admin: &Admin,
        key: &str,
        value: &str,
    ) -> Result<(), ClientError> {
        for (_, configs) in admin.describe_topic_configs(std::slice::from_ref(&self.name)).await? {
            if configs?.iter().any(|it| it.name == key && it.value.as_deref() != Some(value)) {
                let change = (key.to_owned(), ConfigOp::Set(value.to_owned()));
                admin.alter_topic_configs(&self.name, vec![change]).await?;
            }
        }
        Ok(())
    }

    async fn exists(&self, admin: &Admin) -> Result<bool, StoreError> {
        match admin.describe_topics(std::slice::from_ref(&self.name)).await {
            Ok(described) => Ok(described.iter().any(|topic| topic.error.is_none())),
            Err(error) if error.is_retriable() => Err(error.into()),
            Err(_) => Ok(false),
        }
    }

    /// Like [`TopicSpec::create`], but retries indefinitely while brokers are unavailable, so that
    /// outages do not fail tasks. If there are too few brokers, waits about `broker_wait`,
    /// since a starting broker responds before it can host replicas.
    ///
    /// # Errors
    /// If the broker returns a non-retriable error.
    pub(crate) async fn create_with_retry(
        &self,
        admin: &Admin,
        mut broker_wait: Duration,
    ) -> Result<bool, StoreError> {
        loop {
            match self.create(admin).await {
                Err(error) if error.is_retriable() => {
                    tracing::warn!(topic = self.name, %error, "trying again");
                }
                Err(StoreError::Create { error, .. })
                    if error.code == ErrorCode::INVALID_REPLICATION_FACTOR
                        && !broker_wait.is_zero() =>
                {
                    broker_wait = broker_wait.saturating_sub(BACKOFF);
                }
                result => return result,
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }
}
