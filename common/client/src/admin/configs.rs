//! Configs of topics, brokers and groups.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_configs_response::DescribeConfigsResourceResult;
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use super::{Admin, AlterOptions, DescribeConfigsOptions};
use crate::{ApiError, ClientError};

/// `ConfigSource.DYNAMIC_TOPIC_CONFIG`.
const SOURCE_TOPIC: i8 = 1;
/// `ConfigSource.DEFAULT_CONFIG`.
const SOURCE_DEFAULT: i8 = 5;
/// Operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;

/// Type of a resource that has configs. The discriminant is its code in the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigResourceType {
    /// A topic.
    Topic = 2,
    /// A broker, named by its id. The empty name selects the defaults of all brokers.
    Broker = 4,
    /// The log levels of a broker, named by its id.
    BrokerLogger = 8,
    /// A client metrics subscription (KIP-714).
    ClientMetrics = 16,
    /// A group.
    Group = 32,
}

/// Returns Kafka's name of a config source, such as `DEFAULT_CONFIG`.
pub fn config_source_name(source: i8) -> &'static str {
    match source {
        SOURCE_TOPIC => "DYNAMIC_TOPIC_CONFIG",
        2 => "DYNAMIC_BROKER_CONFIG",
        3 => "DYNAMIC_DEFAULT_BROKER_CONFIG",
        4 => "STATIC_BROKER_CONFIG",
        SOURCE_DEFAULT => "DEFAULT_CONFIG",
        6 => "DYNAMIC_BROKER_LOGGER_CONFIG",
        7 => "DYNAMIC_CLIENT_METRICS_CONFIG",
        8 => "DYNAMIC_GROUP_CONFIG",
        _ => "UNKNOWN",
    }
}

/// Results by resource name.
type PerResource<T> = Vec<(String, Result<T, ApiError>)>;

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
    /// Returns the configs of the named resources, in request order.
    pub async fn describe_configs(
        &self,
        resource_type: ConfigResourceType,
        names: &[impl AsRef<str>],
        options: &DescribeConfigsOptions,
    ) -> Result<PerResource<Vec<DescribeConfigsResourceResult>>, ClientError> {
        let request = describe_request(resource_type, names, options);
        let results = self.request(options.broker, &request).await?.results.into_iter().map(|r| {
            let result = ApiError::check_with(r.error_code, r.error_message.as_ref());
            (r.resource_name.to_string(), result.map(|()| r.configs))
        });
        Ok(results.collect())
    }

    /// Alters the configs of the named resources, atomically for each resource.
    pub async fn alter_configs(
        &self,
        resource_type: ConfigResourceType,
        resources: Vec<(String, Vec<(String, ConfigOp)>)>,
        options: AlterOptions,
    ) -> Result<PerResource<()>, ClientError> {
        let config = |(name, op): (String, ConfigOp)| {
            let (config_operation, value) = match op {
                ConfigOp::Set(value) => (SET, Some(value.into())),
                ConfigOp::Delete => (DELETE, None),
            };
            AlterableConfig { name: name.into(), config_operation, value }
        };
        let resources = resources.into_iter().map(|(name, changes)| AlterConfigsResource {
            resource_type: resource_type as i8,
            resource_name: name.into(),
            configs: changes.into_iter().map(config).collect(),
        });
        let request = IncrementalAlterConfigsRequest {
            resources: resources.collect(),
            validate_only: options.validate_only,
        };
        let response = self.request(options.broker, &request).await?;
        let results = response.responses.iter().map(|r| {
            (
                r.resource_name.to_string(),
                ApiError::check_with(r.error_code, r.error_message.as_ref()),
            )
        });
        Ok(results.collect())
    }

    /// Returns all configs of the given topics, in request order.
    pub async fn describe_topic_configs(
        &self,
        topics: &[String],
    ) -> Result<Vec<(String, Result<TopicConfigs, ApiError>)>, ClientError> {
        let options = DescribeConfigsOptions::default();
        let results = self.describe_configs(ConfigResourceType::Topic, topics, &options).await?;
        Ok(results.into_iter().map(|(name, result)| (name, result.map(entries))).collect())
    }

    /// Atomically alters the configs of a topic.
    pub async fn alter_topic_configs(
        &self,
        topic: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_resource(ConfigResourceType::Topic, topic, changes).await
    }

    /// Atomically alters the configs of a group, which need not exist.
    pub async fn alter_group_configs(
        &self,
        group: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_resource(ConfigResourceType::Group, group, changes).await
    }

    /// Returns the cluster-wide dynamic broker defaults, excluding sensitive ones.
    pub async fn default_broker_configs(&self) -> Result<BTreeMap<String, String>, ClientError> {
        let options = DescribeConfigsOptions::default();
        let result =
            self.describe_configs(ConfigResourceType::Broker, &[""], &options).await?.pop();
        let entries = entries(result.ok_or(ClientError::Incomplete("the configs"))?.1?);
        Ok(entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect())
    }

    /// Atomically alters the cluster-wide dynamic broker defaults.
    pub async fn alter_default_broker_configs(
        &self,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        self.alter_resource(ConfigResourceType::Broker, "", changes).await
    }

    async fn alter_resource(
        &self,
        resource_type: ConfigResourceType,
        name: &str,
        changes: Vec<(String, ConfigOp)>,
    ) -> Result<(), ClientError> {
        let resources = vec![(name.to_owned(), changes)];
        let mut results =
            self.alter_configs(resource_type, resources, AlterOptions::default()).await?;
        Ok(results.pop().ok_or(ClientError::Incomplete("the configs"))?.1?)
    }
}

pub(crate) fn describe_request(
    resource_type: ConfigResourceType,
    names: &[impl AsRef<str>],
    options: &DescribeConfigsOptions,
) -> DescribeConfigsRequest {
    let resources = names.iter().map(|name| DescribeConfigsResource {
        resource_type: resource_type as i8,
        resource_name: Str::copy(name.as_ref()),
        configuration_keys: options.keys.clone(),
    });
    DescribeConfigsRequest {
        resources: resources.collect(),
        include_synonyms: options.include_synonyms,
        include_documentation: false,
    }
}

fn entries(configs: Vec<DescribeConfigsResourceResult>) -> TopicConfigs {
    let entries = configs.into_iter().map(|c| ConfigEntry {
        name: c.name.to_string(),
        value: c.value.map(|v| v.to_string()),
        source: c.config_source,
        is_default: c.config_source == SOURCE_DEFAULT,
        read_only: c.read_only,
        is_sensitive: c.is_sensitive,
    });
    entries.collect()
}
