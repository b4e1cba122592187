//! Compares a Topic object with the actual topic, without I/O.

use std::collections::BTreeMap;

use broker::config::check_topic_configs;
use crds::TopicSpec;

use super::Outcome;
use super::observe::{ObservedPartition, ObservedTopic};
use crate::output::bytes;
use crate::up::object::Declared;
use crate::up::status::count;

const MIN_IN_SYNC: &str = "min.insync.replicas";

/// Returns the effect of applying the object.
pub(super) fn compare(
    declared: &Declared<TopicSpec>,
    observed: Option<&ObservedTopic>,
    brokers: usize,
) -> Outcome {
    let spec = &declared.spec;
    if let Some(reason) = validate(spec, observed, brokers) {
        return Outcome::Rejected(declared.reject(&[reason.0], reason.1).to_string());
    }
    let is_changed = |key: &str| {
        let before = observed.and_then(|observed| observed.config.get(key));
        before != spec.config.get(key)
    };
    if let Err(error) = check_topic_configs(&spec.config, is_changed) {
        return Outcome::Rejected(
            declared.reject(&["config", &error.key], error.message).to_string(),
        );
    }
    let Some(observed) = observed else { return Outcome::Create(properties(spec)) };
    let mut lines = Vec::new();
    let partitions = observed.partitions.len();
    if to_count(spec.partitions) > partitions {
        lines.push(format!(
            "partitions: {partitions} -> {} (records with a key may go to another partition than before)",
            spec.partitions
        ));
    }
    lines.extend(configs(&spec.config, &observed.config));
    lines.extend(
        spec.replicas.and_then(|replicas| describe_moves(&observed.partitions, to_count(replicas))),
    );
    if lines.is_empty() { Outcome::Unchanged } else { Outcome::Change(lines) }
}

fn to_count(number: i32) -> usize {
    usize::try_from(number).unwrap_or(0)
}

/// Returns the field and message if Kafka or the operator would reject the spec.
fn validate(
    spec: &TopicSpec,
    observed: Option<&ObservedTopic>,
    brokers: usize,
) -> Option<(&'static str, String)> {
    let existing = observed.map_or(0, |observed| observed.partitions.len());
    if to_count(spec.partitions) < existing {
        let text = format!(
            "the topic has {existing} partitions and Kafka cannot remove any; use {existing} or create another topic"
        );
        return Some(("partitions", text));
    }
    let replicas = spec.replicas?;
    if to_count(replicas) > brokers {
        let text = format!(
            "{replicas} replicas need as many brokers and there are {brokers}; add brokers or use fewer replicas"
        );
        return Some(("replicas", text));
    }
    let is_reduced = |observed: &ObservedTopic| {
        observed.partitions.iter().any(|p| p.replicas > to_count(replicas))
    };
    if !observed.is_some_and(is_reduced) {
        return None; // The effective minimum ISR is capped at the replica count.
    }
    let min = spec.config.get(MIN_IN_SYNC).and_then(|min| min.parse::<i32>().ok());
    min.filter(|min| *min > replicas).map(|min| {
        let text = format!(
            "with {replicas} replicas, records would be acknowledged with fewer copies than {MIN_IN_SYNC}={min} asks for; \
             lower it first, or keep the replicas"
        );
        ("replicas", text)
    })
}

fn properties(spec: &TopicSpec) -> Vec<String> {
    let replicas =
        spec.replicas.map_or_else(|| "the cluster's default".to_owned(), |r| r.to_string());
    let mut lines =
        vec![format!("partitions: {}", spec.partitions), format!("replicas: {replicas}")];
    lines.extend(spec.config.iter().map(|(key, value)| format!("{key}: {value}")));
    lines
}

fn configs<'a>(
    desired: &'a BTreeMap<String, String>,
    actual: &'a BTreeMap<String, String>,
) -> impl Iterator<Item = String> + 'a {
    let set = desired.iter().filter(|(key, value)| {
        !actual.get(*key).is_some_and(|actual| client::same_config_value(actual, value))
    });
    let set = set.map(|(key, value)| match actual.get(key) {
        Some(before) => format!("{key}: {before} -> {value}"),
        None => format!("{key}: the cluster's default -> {value}"),
    });
    let reset = actual.iter().filter(|(key, _)| !archive_api::topic_configs::is_automatic(key));
    let reset = reset.filter(|(key, _)| !desired.contains_key(*key));
    set.chain(reset.map(|(key, before)| format!("{key}: {before} -> the cluster's default")))
}

/// Describes the partitions moved and bytes copied by a replication factor change.
fn describe_moves(partitions: &[ObservedPartition], replicas: usize) -> Option<String> {
    let moving: Vec<_> = partitions.iter().filter(|p| p.replicas != replicas).collect();
    let before = moving.first()?.replicas;
    let missing = |p: &&ObservedPartition| replicas.saturating_sub(p.replicas) as u64;
    let copied: Option<u64> = moving.iter().map(|p| Some(p.bytes? * missing(p))).sum();
    let copied = match copied {
        Some(0) => "nothing is copied".to_owned(),
        Some(copied) => format!("{} are copied", bytes(copied)),
        None => "it is not known how many bytes are copied".to_owned(),
    };
    let moving = count(moving.len() as u64, "partition");
    Some(format!("replicas: {before} -> {replicas} ({moving} to change, {copied})"))
}

#[cfg(test)]
mod tests;
