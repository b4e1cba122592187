//! `aggregate`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Aggregates the records of each group into a value of any type, producing a table. For sums,
/// averages and other common aggregates, `summarize` is simpler.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Aggregate {
    /// CEL expression for the initial aggregate.
    pub init: Cel,
    /// CEL expression that adds a record to the current aggregate, `agg`.
    pub add: Cel,
    /// CEL expression that removes a record from the current aggregate, `agg`, when a table row
    /// changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtract: Option<Cel>,
    /// CEL expression that merges the aggregates of two sessions, `agg` and `value`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merge: Option<Cel>,
}
