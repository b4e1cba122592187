//! Creates, expands and configures topics. Topics never shrink and are retained by default when
//! their object is removed.

use std::collections::BTreeMap;

use crds::TopicSpec;

use crate::up::action::{Action, Step};
use crate::up::actual::ActualTopic;
use crate::up::desired::kafka_name_of;
use crate::up::object::{Declared, ValidationError};
use crate::up::status::{Status, count};

/// Plans a topic. `is_applied` is whether the object was applied to this topic before.
pub(crate) fn plan(
    topic: &Declared<TopicSpec>,
    actual: Option<&ActualTopic>,
    is_applied: bool,
) -> Step {
    let name = kafka_name_of(topic);
    let spec = &topic.spec;
    let Some(actual) = actual else {
        return Step::with_action(Action::CreateTopic {
            topic: name.to_owned(),
            partitions: spec.partitions,
            config: spec.config.clone(),
        });
    };
    if !is_applied && let Some(error) = check_undeclared_cleanup(topic, actual) {
        return Step::idle(Status::stalled(error));
    }
    if actual.partitions > spec.partitions {
        let message = format!(
            "topic '{name}' has {} and Kafka cannot remove any; set partitions: {} or create another topic",
            count(u64::from(actual.partitions.unsigned_abs()), "partition"),
            actual.partitions,
        );
        return Step::idle(Status::stalled(topic.reject(&["partitions"], message)));
    }
    if actual.partitions < spec.partitions {
        return Step::with_action(Action::AddPartitions {
            topic: name.to_owned(),
            total: spec.partitions,
        });
    }
    let (set, reset) = diff_configs(&spec.config, &actual.config);
    if !set.is_empty() || !reset.is_empty() {
        return Step::with_action(Action::ConfigureTopic { topic: name.to_owned(), set, reset });
    }
    Step::idle(Status::ready(detail(actual, spec.replicas)))
}

/// Rejects adopting a topic if the spec omits configs whose reset could delete records.
fn check_undeclared_cleanup(
    topic: &Declared<TopicSpec>,
    actual: &ActualTopic,
) -> Option<ValidationError> {
    let undeclared = topic.spec.unnamed_cleanup(&actual.config);
    if undeclared.is_empty() {
        return None;
    }
    let message = format!(
        "topic '{}' already exists and has {}: list each of them under config, with the same \
         value to keep it or another one to change it; nothing is changed until then",
        kafka_name_of(topic),
        undeclared.join(", ")
    );
    Some(topic.reject(&["config"], message))
}

/// Returns the configs to set and delete so that the overrides equal `desired`.
fn diff_configs(
    desired: &BTreeMap<String, String>,
    actual: &BTreeMap<String, String>,
) -> (BTreeMap<String, String>, Vec<String>) {
    let set = desired.iter().filter(|(key, value)| {
        !actual.get(*key).is_some_and(|actual| client::same_config_value(actual, value))
    });
    let reset = actual.keys().filter(|key| !archive_api::topic_configs::is_automatic(key));
    let reset = reset.filter(|key| !desired.contains_key(*key));
    (set.map(|(key, value)| (key.clone(), value.clone())).collect(), reset.cloned().collect())
}

fn detail(actual: &ActualTopic, replicas: Option<i32>) -> String {
    let partitions = count(u64::from(actual.partitions.unsigned_abs()), "partition");
    let bound = if actual.is_upper_bound { "up to " } else { "" };
    let records = format!("{bound}{}", count(actual.records, "record"));
    match replicas {
        Some(desired) if desired > actual.replicas => {
            format!(
                "{records}, {partitions}, {} of {desired} replicas (this is one broker)",
                actual.replicas
            )
        }
        _ => format!("{records}, {partitions}"),
    }
}
