//! The types of release 0.1, which reject later fields. See [`crate::streams_app::resource`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::common::{LocalRef, Resources, Storage, one};
use crate::streams_app::{StreamsAppStatus, resource};

crate::streams_app::kind::streams_app! {
    pub struct StreamsAppSpec {
        pub cluster_ref: LocalRef,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub application_id: Option<String>,
        #[serde(default = "one")]
        pub replicas: i32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub processing: Option<Processing>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub sources: Vec<Source>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub tables: Vec<Table>,
        pub pipelines: Vec<Pipeline>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub tests: Vec<AppTest>,
        #[serde(default)]
        pub storage: Storage,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub image: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
    }
}

/// Both types serialize identically. Fails unless every step has exactly one operation.
impl TryFrom<&StreamsAppSpec> for resource::StreamsAppSpec {
    type Error = serde_json::Error;

    fn try_from(released: &StreamsAppSpec) -> Result<Self, Self::Error> {
        serde_json::from_value(serde_json::to_value(released)?)
    }
}

same_schema!(StreamsAppSpec);

impl StreamsAppSpec {
    /// Returns all input and output topics, excluding internal ones.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        let sources = self.sources.iter().map(|s| s.topic.as_str());
        let tables = self.tables.iter().map(|t| t.topic.as_str());
        let sinks = self.pipelines.iter().filter_map(|p| p.to.as_ref()).map(|s| s.topic.as_str());
        let dead_letter_topics =
            self.processing.iter().filter_map(|p| p.dead_letter_topic.as_deref());
        sources.chain(tables).chain(sinks).chain(dead_letter_topics)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Processing {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit_interval_ms: Option<i32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter_topic: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ValueType {
    String,
    Long,
    Double,
    Boolean,
    Json,
    Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Source {
    pub name: String,
    pub topic: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Table {
    pub name: String,
    pub topic: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Pipeline {
    pub name: String,
    pub from: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Sink>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Sink {
    pub topic: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Step {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map_values: Option<MapValues>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map: Option<Map>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub select_key: Option<SelectKey>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flat_map_values: Option<MapValues>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filter: Option<Filter>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_by: Option<GroupBy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_by_key: Option<GroupByKey>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<Count>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aggregate: Option<Aggregate>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduce: Option<Reduce>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_stream: Option<ToStream>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_table: Option<ToTable>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct MapValues {
    pub value: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Map {
    pub key: String,
    pub value: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SelectKey {
    pub key: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Filter {
    #[serde(rename = "where")]
    pub where_: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct GroupBy {
    pub key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct GroupByKey {}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Count {}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Aggregate {
    pub init: String,
    pub add: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtract: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Reduce {
    pub add: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtract: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ToStream {}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ToTable {}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AppTest {
    pub name: String,
    pub input: Vec<TestInput>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expect: Vec<TestOutput>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TestInput {
    pub from: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TestOutput {
    pub to: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
}
