//! Affinity and spread rules that select Strimzi's pods.
//!
//! Vltava's pods must not have Strimzi's labels, or Strimzi's Services would send clients to them.
//! The selectors therefore get other keys, and the pods get those keys with Strimzi's values. Every
//! rule then selects the counterparts of the pods that it selected before.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::object::Kind;

/// Replaces the prefix `strimzi.io/`.
pub(crate) const PREFIX: &str = "strimzi.vltava.dev/";
const GENERATED: [&str; 7] =
    ["broker-role", "cluster", "component-type", "controller-role", "kind", "name", "pool-name"];
/// Strimzi sets this label to the component type, and Vltava's operator reserves it.
const APPLICATION: &str = "app.kubernetes.io/name";
/// The kind, name suffix and component type of each workload.
const WORKLOADS: [(Kind, &str, &str); 4] = [
    (Kind::Kafka, "kafka", "kafka"),
    (Kind::Connect, "connect", "kafka-connect"),
    (Kind::MirrorMaker2, "mirrormaker2", "kafka-mirror-maker-2"),
    (Kind::Bridge, "bridge", "kafka-bridge"),
];
/// Components whose pods have no counterpart.
const OMITTED: [&str; 4] = ["cruiseControl", "entityOperator", "kafkaExporter", "zookeeper"];

/// The label keys that any rule of the input selects.
#[derive(Debug, Default)]
pub(crate) struct Selectors(BTreeSet<String>);

impl Selectors {
    /// Changes the keys in all rules of Strimzi's resources.
    pub(crate) fn rewrite(objects: &mut [Value]) -> Self {
        let mut selectors = Self::default();
        for object in objects {
            let api_version = object["apiVersion"].as_str().unwrap_or_default();
            if api_version.starts_with("kafka.strimzi.io/")
                && let Some(spec) = object.get_mut("spec")
            {
                selectors.visit(spec);
            }
        }
        selectors
    }

    /// Returns the selected labels of a workload's pods.
    pub(crate) fn workload_labels(&self, kind: Kind, name: &str) -> Map<String, Value> {
        let Some((_, suffix, component)) = WORKLOADS.into_iter().find(|entry| entry.0 == kind)
        else {
            return Map::new();
        };
        self.selected([
            (format!("{PREFIX}cluster"), name.to_owned()),
            (format!("{PREFIX}name"), format!("{name}-{suffix}")),
            (format!("{PREFIX}kind"), kind.name().to_owned()),
            (format!("{PREFIX}component-type"), component.to_owned()),
            ("app.kubernetes.io/instance".to_owned(), name.to_owned()),
            ("app.kubernetes.io/part-of".to_owned(), format!("strimzi-{name}")),
        ])
    }

    /// Returns the selected labels that distinguish a pool's pods.
    pub(crate) fn pool_labels(
        &self,
        name: &str,
        is_broker: bool,
        is_controller: bool,
    ) -> Map<String, Value> {
        self.selected([
            (format!("{PREFIX}pool-name"), name.to_owned()),
            (format!("{PREFIX}broker-role"), is_broker.to_string()),
            (format!("{PREFIX}controller-role"), is_controller.to_string()),
        ])
    }

    fn selected(&self, labels: impl IntoIterator<Item = (String, String)>) -> Map<String, Value> {
        let selected = labels.into_iter().filter(|(key, _)| self.0.contains(key));
        selected.map(|(key, value)| (key, Value::from(value))).collect()
    }

    fn visit(&mut self, value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.visit(item)),
            Value::Object(entries) => {
                for (key, child) in entries {
                    if key == "labelSelector" {
                        self.rewrite_selector(child);
                    } else if !OMITTED.contains(&key.as_str()) {
                        self.visit(child);
                    }
                }
            }
            _ => {}
        }
    }

    fn rewrite_selector(&mut self, selector: &mut Value) {
        if let Some(Value::Object(labels)) = selector.get_mut("matchLabels") {
            for (key, value) in std::mem::take(labels) {
                labels.insert(self.rename(&key, std::slice::from_ref(&value)), value);
            }
        }
        let Some(Value::Array(expressions)) = selector.get_mut("matchExpressions") else { return };
        for expression in expressions {
            let Some(key) = expression["key"].as_str() else { continue };
            let values = expression["values"].as_array().map_or_default(Vec::as_slice);
            let renamed = self.rename(key, values);
            expression["key"] = renamed.into();
        }
    }

    fn rename(&mut self, key: &str, values: &[Value]) -> String {
        let is_component = |value: &Value| WORKLOADS.iter().any(|entry| *value == entry.2);
        let renamed = match key.strip_prefix("strimzi.io/") {
            Some(name) if GENERATED.contains(&name) => format!("{PREFIX}{name}"),
            None if key == APPLICATION && values.iter().any(is_component) => {
                format!("{PREFIX}component-type")
            }
            _ => key.to_owned(),
        };
        self.0.insert(renamed.clone());
        renamed
    }
}
