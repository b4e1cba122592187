//! Finds the errors in the files that need no running broker or worker.

use broker::config::{PropertiesError, check_broker_configs, check_topic_configs};

use super::desired::{Desired, kafka_name_of};
use super::inventory::Inventory;
use super::object::{Kind, ObjectKey, ValidationError};
use super::reconcile::connector;
use super::reconcile::file::{self, FileRole};
use super::settings::Component;
use super::start::mentioned_key;

/// Returns the errors in the order of the files.
pub(super) fn errors(
    desired: &Desired,
    inventory: &Inventory,
    is_once: bool,
) -> Vec<ValidationError> {
    let mut errors: Vec<_> = desired.errors_without_object().cloned().collect();
    errors.extend(desired.rejected.values().cloned());
    errors.extend(cluster_errors(desired));
    errors.extend(topic_errors(desired, inventory));
    errors.extend(connector_errors(desired));
    if is_once {
        errors.extend(once_errors(desired, inventory));
    }
    errors.sort_by_key(|error| (error.location.file.to_path_buf(), error.location.at.line));
    errors
}

/// Rejects the objects that would keep `--once` from finishing.
fn once_errors(desired: &Desired, inventory: &Inventory) -> Vec<ValidationError> {
    let mut errors = Vec::new();
    for app in desired.external_apps.values() {
        let message = "vltava up cannot wait for an external app to finish; run without --once";
        errors.push(app.reject(&["runtime"], message));
    }
    let last = inventory.settings.get(Component::Connect);
    let properties = desired.settings(Component::Connect, last).unwrap_or_default();
    for object in desired.connectors.values() {
        errors.extend(connector::check_bounded(object, &properties).err());
    }
    errors
}

fn cluster_errors(desired: &Desired) -> Vec<ValidationError> {
    let Some(cluster) = &desired.cluster else { return Vec::new() };
    let config = &cluster.spec.config;
    let Err(PropertiesError(messages)) = check_broker_configs(config) else { return Vec::new() };
    let locate = |message: String| {
        let key = mentioned_key(&message, config).unwrap_or_default();
        cluster.reject(&["config", key], message)
    };
    messages.into_iter().map(locate).collect()
}

fn topic_errors(desired: &Desired, inventory: &Inventory) -> Vec<ValidationError> {
    let mut errors = Vec::new();
    for topic in desired.topics.values() {
        // The broker checks only the changed configs of an existing topic.
        if inventory.has_applied(&ObjectKey::new(Kind::Topic, &topic.name), kafka_name_of(topic)) {
            continue;
        }
        if let Err(error) = check_topic_configs(&topic.spec.config, |_| true) {
            errors.push(topic.reject(&["config", &error.key], error.message));
        }
    }
    errors
}

fn connector_errors(desired: &Desired) -> Vec<ValidationError> {
    // Kafka's worker has other plugins, and a rejected Connect may be meant to select it.
    let is_native = !desired.connect.as_ref().is_some_and(|connect| connect.spec.runs_kafka())
        && desired.rejected.keys().all(|key| key.kind != Kind::Connect);
    let outputs = file::paths(desired, FileRole::Sink);
    let mut errors = Vec::new();
    for object in desired.connectors.values() {
        errors.extend(connector::check_mounts(object).err());
        // A sink can create the file that a source reads.
        if !file::path_for(object, FileRole::Source).is_some_and(|path| outputs.contains(&path)) {
            errors.extend(file::check(object).err());
        }
        if !is_native {
            continue;
        }
        let key = ObjectKey::new(Kind::Connector, &object.name);
        for problem in connector::config_problems(object) {
            if let Some(location) = desired.location(&key, Some(&problem.key)) {
                errors.push(ValidationError::new(location, problem.message));
            }
        }
    }
    errors
}
