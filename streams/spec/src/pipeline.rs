//! Pipelines and sinks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Cel, CsvOptions, Name, Step, TopicName, ValueType};

/// A chain of steps with one input and an optional output topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Pipeline {
    /// Name of the pipeline, by which later pipelines can read its result.
    pub name: Name,
    /// Name of the input: a source, a table or an earlier pipeline.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// Steps to apply, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub steps: Vec<Step>,
    /// Topic that the result is written to. Without it, only later pipelines see the result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Sink>,
}

/// A topic that a pipeline writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Sink {
    /// Topic to write.
    pub topic: TopicName,
    /// Type in which keys are written, as for a source. Default: `string`, `long`, `double`,
    /// `boolean` or `bytes` for keys of such a type, and `json` for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    /// Type in which values are written, as for keys, or `csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
    /// Options for `value: csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csv: Option<CsvOptions>,
    /// For keys in `avro`, `protobuf` or `jsonSchema`: the text of their schema, which is
    /// registered under the subject `<topic>-key`. For `avro`, `infer` derives it from the steps.
    /// Default: the latest version of that subject when the worker starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 262_144))]
    pub key_schema: Option<String>,
    /// For values in `avro`, `protobuf` or `jsonSchema`: the text of their schema, which is
    /// registered under the subject `<topic>-value`. For `avro`, `infer` derives it from the steps.
    /// Default: the latest version of that subject when the worker starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 262_144))]
    pub value_schema: Option<String>,
    /// How windowed keys are written: `json`, as `{"end":60000,"key":"anna","start":0}`, or
    /// `kafka`, as the windowed serializers of Kafka Streams do; the field `key` is then the type
    /// of the key without its window. Default: `json`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub windowed_keys: Option<WindowedKeys>,
    /// Routes some records to other topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub route: Option<Route>,
}

/// Per-record topic routing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Route {
    /// CEL expression for a record's destination topic. Null means `topic`. The record fails unless
    /// the result is `topic` or is listed in `topics`.
    pub by: Cel,
    /// Additional allowed destination topics.
    #[schemars(length(min = 1, max = 64))]
    pub topics: Vec<TopicName>,
}

/// How windowed keys are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum WindowedKeys {
    Json,
    Kafka,
}

impl Sink {
    /// Returns the possible output topics, each with its field path.
    pub fn topics(&self) -> impl Iterator<Item = (String, &str)> {
        let others = self.route.iter().flat_map(|route| route.topics.iter().enumerate());
        let others = others.map(|(i, topic)| (format!("route.topics[{i}]"), &**topic));
        std::iter::once(("topic".to_owned(), &*self.topic)).chain(others)
    }
}
