//! Application inputs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Cel, CsvOptions, Name, TopicName, ValueType};

/// A topic that is read as a stream of records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Source {
    /// Name that pipelines use to refer to the source.
    pub name: Name,
    /// Topic to read.
    pub topic: TopicName,
    /// Type of the keys: `string`, `long`, `int`, `short`, `double`, `float`, `boolean`, `uuid`,
    /// `bytes`, `void` or a list such as `list(int)`, as Kafka's serializers write them; `json`; or
    /// `avro`, `protobuf` or `jsonSchema`, with a schema registry. Default: `string`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    /// Whether this topic, and those joined with it, are repartitioned by key before stateful steps
    /// read them. `false` trusts their producers to partition equal keys alike. Default: they are
    /// repartitioned once a key is found in an unexpected partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repartition: Option<bool>,
    /// Type of the values, as for keys, or `csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
    /// Options for `value: csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csv: Option<CsvOptions>,
    /// CEL expression for a record's event time: milliseconds since the Unix epoch, a
    /// `timestamp(…)`, a `parseTime(…)` or an ISO 8601 string, which is in UTC if it has no zone.
    /// Default: the record's Kafka timestamp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<Cel>,
    /// Records that a stream-table join applies before its first event, regardless of timestamps.
    /// `detect` selects a snapshot or bulk load up to the first update, `all` every record that
    /// exists when the join starts, and `none` no records. Default: `detect`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_load: Option<InitialLoad>,
}

/// A topic that is read as a table: the latest value of each key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Table {
    /// Name that pipelines use to refer to the table. It also names the state store.
    pub name: Name,
    /// Topic to read.
    pub topic: TopicName,
    /// Type of the keys: `string`, `long`, `int`, `short`, `double`, `float`, `boolean`, `uuid`,
    /// `bytes`, `void` or a list such as `list(int)`, as Kafka's serializers write them; `json`; or
    /// `avro`, `protobuf` or `jsonSchema`, with a schema registry. Default: `string`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ValueType>,
    /// Whether this topic, and those joined with it, are repartitioned by key before stateful steps
    /// read them. `false` trusts their producers to partition equal keys alike. Default: they are
    /// repartitioned once a key is found in an unexpected partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repartition: Option<bool>,
    /// Type of the values, as for keys, or `csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ValueType>,
    /// Options for `value: csv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub csv: Option<CsvOptions>,
    /// History retention of a versioned table, such as `1h`. Stream-table joins use the row as of
    /// each record's timestamp, and table-table joins and aggregates ignore out-of-order updates.
    /// Default: only the last row received is kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versioned: Option<crate::Duration>,
    /// Replicates all rows to every worker, so that a stream can join on any key without
    /// repartitioning. Pipelines can use a global table only in such joins. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub global: Option<bool>,
    /// Makes the table queryable over HTTP on every worker. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<bool>,
    /// CEL expression for a record's event time: milliseconds since the Unix epoch, a
    /// `timestamp(…)`, a `parseTime(…)` or an ISO 8601 string, which is in UTC if it has no zone.
    /// Default: the record's Kafka timestamp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<Cel>,
    /// Records that a stream-table join applies before its first event, regardless of timestamps.
    /// `detect` selects a snapshot or bulk load up to the first update, `all` every record that
    /// exists when the join starts, and `none` no records. Default: `detect`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_load: Option<InitialLoad>,
}

/// The records that form a table's initial load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum InitialLoad {
    Detect,
    All,
    None,
}
