//! Tests embedded in an application.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// One test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct AppTest {
    /// Name of the test.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Input records, in order.
    #[schemars(length(min = 1, max = 1024))]
    pub input: Vec<TestInput>,
    /// The exact expected output records, in order for each topic.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub expect: Vec<TestOutput>,
    /// Responses to the requests of lookup steps. A record fails if its request is not listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub lookups: Vec<TestLookup>,
}

/// A response to a lookup in a test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct TestLookup {
    /// Name of the lookup step.
    pub step: crate::Name,
    /// Values of the step's `params` by name, and of `http.body` as `body`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub params: Option<Value>,
    /// The response body or the row. Default: null, which means that nothing is found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub result: Option<Value>,
    /// Fails the request with this message, instead of returning a result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub error: Option<String>,
}

/// An input record of a test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct TestInput {
    /// Name of the source or table that receives the record.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// Key, as a literal of the source's type. Default: null.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub key: Option<Value>,
    /// Value, as a literal of the source's type. Default: null, which deletes a table's row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub value: Option<Value>,
    /// Timestamp, in milliseconds since 1970. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub timestamp: Option<i64>,
    /// Part of the error message with which the record must fail. Default: it must not fail,
    /// unless it is a table row that a later input replaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub expect_error: Option<String>,
}

/// An expected output record of a test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct TestOutput {
    /// Expected topic.
    #[schemars(length(min = 1, max = 249))]
    pub to: String,
    /// Key, as a literal. Default: null.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub key: Option<Value>,
    /// Value, as a literal. Default: null.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "literal")]
    pub value: Option<Value>,
    /// Timestamp, in milliseconds since 1970. Default: any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub timestamp: Option<i64>,
}

/// Any JSON value: the API server keeps it as it is.
fn literal(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"x-kubernetes-preserve-unknown-fields": true})
}
