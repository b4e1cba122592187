use std::collections::{HashMap, HashSet};

use super::create_topics::check_length;
use super::eligible;
use super::rules::MIN_INSYNC_REPLICAS;
use super::{Command, ConfigError, Controller, Decision, Draft, Entropy};
use crate::image::{ConfigMap, MetadataImage};
use crate::record::{ConfigResource, MetadataRecord};

/// Changes dynamic configs of topics, brokers, groups (IncrementalAlterConfigs, AlterConfigs).
#[derive(Debug, Clone, PartialEq)]
pub struct AlterConfigs {
    /// The resources. Each is changed atomically and has a separate result.
    pub resources: Vec<ResourceChange>,
    /// Whether to validate without applying.
    pub validate_only: bool,
}

/// The changes of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceChange {
    /// The resource to configure.
    pub resource: ConfigResource,
    /// The operation for each key.
    pub changes: Vec<(String, ConfigOp)>,
    /// Remove every config that is not named (the old AlterConfigs).
    pub replace_all: bool,
}

/// An operation on one config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigOp {
    /// Sets the value.
    Set(String),
    /// Restores the default.
    Delete,
    /// Adds items to a list.
    Append(String),
    /// Removes items from a list.
    Subtract(String),
}

impl ConfigOp {
    /// Returns the value that replaces `old`, or `None` to remove it.
    pub(super) fn apply(&self, old: &str) -> Option<String> {
        let mut list = items(old);
        match self {
            Self::Set(value) => return Some(value.clone()),
            Self::Delete => return None,
            Self::Append(appended) => {
                for item in items(appended) {
                    if !list.contains(&item) {
                        list.push(item);
                    }
                }
            }
            Self::Subtract(subtracted) => {
                let subtracted = items(subtracted);
                list.retain(|item| !subtracted.contains(item));
            }
        }
        Some(list.join(","))
    }
}

/// One result for each resource, in the order of the request.
pub type ConfigsAnswer = Vec<Result<(), ConfigError>>;

impl Command for AlterConfigs {
    type Answer = ConfigsAnswer;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut occurrences: HashMap<&ConfigResource, usize> = HashMap::new();
        for change in &self.resources {
            *occurrences.entry(&change.resource).or_default() += 1;
        }
        let mut draft = Draft::of(controller);
        let answer = self.resources.iter().map(|change| {
            if occurrences.get(&change.resource).is_some_and(|&n| n > 1) {
                return Err(ConfigError::Request(
                    "Each resource must appear at most once.".to_owned(),
                ));
            }
            let records = alter(controller, &draft.image, change)?;
            draft.add(records);
            Ok(())
        });
        let answer = answer.collect();
        eligible::update_for_config_changes(controller, &controller.image, &mut draft);
        draft.decision(self.validate_only, answer)
    }
}

fn alter(
    controller: &Controller,
    image: &MetadataImage,
    change: &ResourceChange,
) -> Result<Vec<MetadataRecord>, ConfigError> {
    let resource = &change.resource;
    check_resource(image, resource)?;
    let old = image.configs(resource).cloned().unwrap_or_default();
    let mut new = if change.replace_all { ConfigMap::new() } else { old.clone() };
    let mut seen = HashSet::new();
    for (key, op) in &change.changes {
        if !seen.insert(key) {
            return Err(ConfigError::Request("Error due to duplicate config keys".to_owned()));
        }
        match new_value(controller, resource, key, op, old.get(key))? {
            Some(value) => {
                check_length(key, &value)?;
                controller.schema.check(resource, key, &value)?;
                if old.get(key) != Some(&value) {
                    check_scope(resource, key, &value)?;
                }
                new.insert(key.clone(), value);
            }
            None => {
                // As in Kafka, deleting an unknown or read-only key succeeds.
                new.remove(key);
            }
        }
    }
    controller.schema.check_all(resource, &new)?;
    controller.schema.check_change(resource, &old, &new)?;
    Ok(difference(resource, &old, &new))
}

/// Rejects a per-broker `min.insync.replicas`, as Kafka does, because a topic's leaders would
/// disagree.
fn check_scope(resource: &ConfigResource, key: &str, value: &str) -> Result<(), ConfigError> {
    if key != MIN_INSYNC_REPLICAS || !matches!(resource, ConfigResource::Broker(Some(_))) {
        return Ok(());
    }
    Err(ConfigError::Invalid {
        key: key.to_owned(),
        value: value.to_owned(),
        reason: "it cannot be set for a single broker; set it for the topic, or for all brokers"
            .to_owned(),
    })
}

fn check_resource(image: &MetadataImage, resource: &ConfigResource) -> Result<(), ConfigError> {
    match resource {
        ConfigResource::Topic(name) if name.is_empty() => {
            Err(ConfigError::Request("Default topic resources are not allowed.".to_owned()))
        }
        ConfigResource::Topic(name) if image.topic(name).is_none() => {
            Err(ConfigError::UnknownTopic(name.clone()))
        }
        ConfigResource::Broker(Some(id)) if image.broker(*id).is_none() => {
            Err(ConfigError::UnknownBroker(*id))
        }
        ConfigResource::Group(id) if id.is_empty() => {
            Err(ConfigError::Request("Default group resources are not allowed.".to_owned()))
        }
        _ => Ok(()),
    }
}

fn new_value(
    controller: &Controller,
    resource: &ConfigResource,
    key: &str,
    op: &ConfigOp,
    old: Option<&String>,
) -> Result<Option<String>, ConfigError> {
    let verb = match op {
        ConfigOp::Set(_) | ConfigOp::Delete => return Ok(op.apply("")),
        ConfigOp::Append(_) => "APPEND",
        ConfigOp::Subtract(_) => "SUBTRACT",
    };
    controller.schema.check_key(resource, key)?;
    let default =
        controller.schema.list_default(resource, key).ok_or_else(|| ConfigError::Invalid {
            key: key.to_owned(),
            value: verb.to_owned(),
            reason: format!("can't {verb} to a key whose type is not LIST"),
        })?;
    Ok(op.apply(old.unwrap_or(&default)))
}

fn items(list: &str) -> Vec<String> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

fn difference(resource: &ConfigResource, old: &ConfigMap, new: &ConfigMap) -> Vec<MetadataRecord> {
    let record = |key: &String, value: Option<&String>| MetadataRecord::Config {
        resource: resource.clone(),
        key: key.clone(),
        value: value.cloned(),
    };
    let removed = old.keys().filter(|&key| !new.contains_key(key)).map(|key| record(key, None));
    let set = new
        .iter()
        .filter(|&(key, value)| old.get(key) != Some(value))
        .map(|(key, value)| record(key, Some(value)));
    removed.chain(set).collect()
}
