//! Configs of topics and groups, and the defaults of all brokers.

use std::collections::BTreeMap;

use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_configs_response::DescribeConfigsResult;
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use super::Admin;
use crate::{ApiError, ClientError};

/// Kafka's resource types.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
pub(crate) const GROUP: i8 = 32;
/// `ConfigSource.DYNAMIC_TOPIC_CONFIG`.
const SOURCE_TOPIC: i8 = 1;
/// `ConfigSource.DEFAULT_CONFIG`.
const SOURCE_DEFAULT: i8 = 5;
/// Operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;

/// One config of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// Kafka's key.
    pub name: String,
    /// The value, or `None` if it is sensitive.
    pub value: Option<String>,
    /// Kafka's config source: 1 topic, 2 to 4 broker, 5 default.
    pub source: i8,
    /// Whether the value is the default.
    pub is_default: bool,
    /// Whether it cannot be changed.
    pub read_only: bool,
    /// Whether its value is secret.
    pub is_sensitive: bool,
}

impl ConfigEntry {
    /// Returns whether this is a topic-level override.
    pub fn is_of_topic(&self) -> bool {
        self.source == SOURCE_TOPIC
    }
}

/// Configs of one topic.
pub type TopicConfigs = Vec<ConfigEntry>;

/// A change of one config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigOp {
    /// Sets the value.
    Set(String),
    /// Resets the value to the default.
    Delete,
}

impl Admin {
    /// Returns all configs of the given topics, in request order.
    pub async fn describe_topic_configs(
        &self,
        topics: &[String],
    ) -> Result<Vec<(String, Result<TopicConfigs, ApiError>)>, ClientError> {
        let resource = |name: &String| DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: name.into(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest {
            resources: topics.iter().map(resource).collect(),
            ..Default::default()
        };
        let response = self.call(&request).await?;
        Ok(response
            .results
            .into_iter()
            .map(|r| (r.resource_name.to_string(), configs(r)))
            .collect())
    }

    /// Atomically alters the configs of a topic.
    pub async fn alter_topic_configs(
        &self,
        topic: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_configs(TOPIC, topic, changes).await
    }

    /// Atomically alters the configs of a group, which need not exist.
    pub async fn alter_group_configs(
        &self,
        group: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_configs(GROUP, group, changes).await
    }

    /// Returns the cluster-wide dynamic broker defaults, excluding sensitive ones.
    pub async fn default_broker_configs(&self) -> Result<BTreeMap<String, String>, ClientError> {
        let resource = DescribeConfigsResource {
            resource_type: BROKER,
            resource_name: protocol::Str::default(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let result = self.call(&request).await?.results.into_iter().next();
        let entries = configs(result.ok_or(ClientError::Incomplete("the configs"))?)?;
        Ok(entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect())
    }

    /// Atomically alters the cluster-wide dynamic broker defaults.
    pub async fn alter_default_broker_configs(
        &self,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_configs(BROKER, "", changes).await
    }

    async fn alter_configs(
        &self,
        resource_type: i8,
        name: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        let config = |(name, op): (String, ConfigOp)| {
            let (config_operation, value) = match op {
                ConfigOp::Set(value) => (SET, Some(value.into())),
                ConfigOp::Delete => (DELETE, None),
            };
            AlterableConfig { name: name.into(), config_operation, value }
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type,
                resource_name: protocol::Str::copy(name),
                configs: changes.into_iter().map(config).collect(),
            }],
            validate_only: false,
        };
        let response = self.call(&request).await?;
        let result = response.responses.first().ok_or(ClientError::Incomplete("the configs"))?;
        Ok(ApiError::check_with(result.error_code, result.error_message.as_ref())?)
    }
}

fn configs(result: DescribeConfigsResult) -> Result<TopicConfigs, ApiError> {
    ApiError::check_with(result.error_code, result.error_message.as_ref())?;
    let entries = result.configs.into_iter();
    Ok(entries
        .map(|c| ConfigEntry {
            name: c.name.to_string(),
            value: c.value.map(|v| v.to_string()),
            source: c.config_source,
            is_default: c.config_source == SOURCE_DEFAULT,
            read_only: c.read_only,
            is_sensitive: c.is_sensitive,
        })
        .collect())
}
