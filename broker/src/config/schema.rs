use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::suggest::nearest_key;
use quorum::controller::{ConfigError, ConfigSchema};
use quorum::image::ConfigMap;
use quorum::record::ConfigResource;
use security::Principal;

use super::accepted::listener_config;
use super::def::{ConfigDef, Kind, Update, Valid};
use super::effective::Configs;
use super::error::ValueError;
use super::keys::{
    self, broker_config, broker_configs, group_config, group_configs, topic_config, topic_configs,
};
use super::{conflicts, group_rules, tiering};

/// A topic config that the controller would reject.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct TopicConfigError {
    /// The config's key.
    pub key: String,
    /// The controller's error message.
    pub message: String,
}

/// Validates topic configs as the controller does. Keys selected by `is_set` are also checked
/// individually.
///
/// # Errors
/// If a config is invalid. Only the first is reported.
pub fn check_topic_configs(
    configs: &BTreeMap<String, String>,
    is_set: impl Fn(&str) -> bool,
) -> Result<(), TopicConfigError> {
    let resource = ConfigResource::Topic(String::new());
    // Only the cluster knows whether it has an archive.
    let schema = TableSchema { has_archive: true, ..TableSchema::default() };
    let topic_error = |key: &str, error: ConfigError| TopicConfigError {
        key: key.to_owned(),
        message: error.to_string(),
    };
    for (key, value) in configs.iter().filter(|(key, _)| is_set(key)) {
        schema.check(&resource, key, value).map_err(|error| topic_error(key, error))?;
    }
    schema.check_all(&resource, configs).map_err(|error| {
        let key =
            if let ConfigError::Invalid { key, .. } = &error { key.clone() } else { String::new() };
        topic_error(&key, error)
    })
}

/// The config schema used by the controller.
#[derive(Debug, Clone, Default)]
pub(crate) struct TableSchema {
    /// This node's configs, which bound group overrides.
    configs: Arc<Configs>,
    has_archive: bool,
}

impl TableSchema {
    pub(crate) fn new(configs: Arc<Configs>) -> Self {
        Self { has_archive: !configs.static_value(keys::ARCHIVE_URL).is_empty(), configs }
    }

    /// Rejects limits that would block the connections needed to revert them.
    fn check_connections(&self, configs: &ConfigMap) -> Result<(), ConfigError> {
        match conflicts::blocks_all_connections(configs) {
            Some(reason) if !self.configs.is_static(conflicts::OVERRIDES) => {
                Err(ConfigError::Invalid {
                    key: conflicts::PER_IP.to_string(),
                    value: "0".to_owned(),
                    reason: reason.to_owned(),
                })
            }
            _ => Ok(()),
        }
    }
}

impl ConfigSchema for TableSchema {
    fn check(&self, resource: &ConfigResource, key: &str, value: &str) -> Result<(), ConfigError> {
        let def = dynamic_config(resource, key)?;
        let invalid = |error: ValueError| {
            let reason = error.to_string();
            let displayed = if def.is_sensitive() { "[hidden]" } else { value };
            ConfigError::Invalid { key: key.to_owned(), value: displayed.to_owned(), reason }
        };
        def.check(value).and_then(|()| check_dynamic(def, value)).map_err(
            |reason| match resource {
                // Kafka reports a broker's malformed value as INVALID_REQUEST.
                ConfigResource::Broker(_) => ConfigError::Request(invalid(reason).to_string()),
                _ => invalid(reason),
            },
        )?;
        let allowed = match resource {
            ConfigResource::Group(_) => group_rules::check(&self.configs, key, value),
            _ if !self.has_archive && tiering::enables(key, value) => {
                Err(ValueError::TieredStorage)
            }
            _ => check_storable(def).and_then(|()| check_supported(def, value)),
        };
        allowed.map_err(invalid)
    }

    fn check_key(&self, resource: &ConfigResource, key: &str) -> Result<(), ConfigError> {
        dynamic_config(resource, key).map(|_| ())
    }

    fn check_all(&self, resource: &ConfigResource, configs: &ConfigMap) -> Result<(), ConfigError> {
        match resource {
            ConfigResource::Topic(_) => tiering::check_all(configs)?,
            ConfigResource::Group(_) => return group_rules::check_all(&self.configs, configs),
            ConfigResource::Broker(_) => return self.check_connections(configs),
        }
        let min_lag = keys::topic::MIN_COMPACTION_LAG_MS;
        match (min_lag.get(configs), keys::topic::MAX_COMPACTION_LAG_MS.get(configs)) {
            (Some(min), Some(max)) if min > max => Err(ConfigError::Invalid {
                key: min_lag.to_string(),
                value: min.to_string(),
                reason: format!("it is above max.compaction.lag.ms ({max})"),
            }),
            _ => Ok(()),
        }
    }

    fn check_change(
        &self,
        _: &ConfigResource,
        old: &ConfigMap,
        new: &ConfigMap,
    ) -> Result<(), ConfigError> {
        tiering::check_change(old, new)
    }

    fn list_default(&self, resource: &ConfigResource, key: &str) -> Option<String> {
        let def = find(resource, key)?;
        (def.kind == Kind::List).then(|| def.default.unwrap_or_default().to_owned())
    }
}

fn find(resource: &ConfigResource, key: &str) -> Option<&'static ConfigDef> {
    match resource {
        ConfigResource::Topic(_) => topic_config(key),
        ConfigResource::Broker(_) => broker_config(key).or_else(|| listener_config(key)),
        ConfigResource::Group(_) => group_config(key),
    }
}

fn dynamic_config(resource: &ConfigResource, key: &str) -> Result<&'static ConfigDef, ConfigError> {
    let Some(def) = find(resource, key) else {
        let (kind, suggestion) = match resource {
            ConfigResource::Topic(_) => {
                ("topic", nearest_key(key, topic_configs().map(|d| d.name)))
            }
            ConfigResource::Broker(_) => {
                ("broker", nearest_key(key, broker_configs().map(|d| d.name)))
            }
            ConfigResource::Group(_) => {
                ("group", nearest_key(key, group_configs().map(|d| d.name)))
            }
        };
        return Err(ConfigError::Unknown { kind, key: key.to_owned(), nearest: suggestion });
    };
    let is_cluster_default = *resource == ConfigResource::Broker(None);
    match def.update {
        Update::ClusterWide => Ok(def),
        Update::PerBroker if !is_cluster_default => Ok(def),
        Update::PerBroker | Update::ReadOnly => Err(ConfigError::ReadOnly(def.name.to_owned())),
    }
}

/// Applies the rules of Kafka that earlier releases did not enforce. Properties files are exempt,
/// so that an upgraded broker still starts.
fn check_dynamic(def: &ConfigDef, value: &str) -> Result<(), ValueError> {
    let has_empty_item = value.contains(',') && value.split(',').any(|item| item.trim().is_empty());
    if matches!(def.valid, Valid::ListOf(_)) && has_empty_item {
        Err(ValueError::EmptyItem)
    } else if def.name == "log.roll.jitter.ms" && value.trim().starts_with('-') {
        Err(ValueError::BelowMinimum(0))
    } else {
        Ok(())
    }
}

/// Rejects secrets, since the metadata log is unencrypted, and connection and authentication
/// settings, which are read only at startup.
fn check_storable(def: &ConfigDef) -> Result<(), ValueError> {
    if def.is_sensitive() {
        Err(ValueError::Secret)
    } else if def.name.starts_with("ssl.")
        || def.name.starts_with("sasl.")
        || matches!(
            def.name,
            "principal.builder.class" | "listeners" | "listener.security.protocol.map"
        )
    {
        Err(ValueError::RequiresRestart)
    } else {
        Ok(())
    }
}

/// Rejects values that Kafka allows but that would be harmful to accept silently.
pub(super) fn check_supported(def: &ConfigDef, value: &str) -> Result<(), ValueError> {
    match def.name {
        // It would delete everything, and is easily written for "no limit".
        "log.retention.hours" | "log.retention.minutes" | "log.retention.ms"
            if value.trim().parse() == Ok(0) =>
        {
            Err(ValueError::ZeroRetention)
        }
        // Ignoring this would leave all requests unrestricted.
        "authorizer.class.name" if !["", STANDARD_AUTHORIZER].contains(&value.trim()) => {
            Err(ValueError::UnknownClass { known: STANDARD_AUTHORIZER })
        }
        "authorizer.reserved.principals" | "super.users" => {
            Ok(super_users(value).try_for_each(|user| user.map(drop))?)
        }
        "replica.selector.class" => match value.trim().rsplit('.').next() {
            None | Some("" | "RackAwareReplicaSelector" | "LeaderSelector") => Ok(()),
            Some(_) => Err(ValueError::UnknownSelector),
        },
        _ => Ok(()),
    }
}

/// The only supported `authorizer.class.name`.
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(crate) fn super_users(
    text: &str,
) -> impl Iterator<Item = Result<Principal, security::principal::PrincipalError>> {
    text.split(';').map(str::trim).filter(|user| !user.is_empty()).map(str::parse)
}
