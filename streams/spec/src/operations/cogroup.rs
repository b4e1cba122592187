//! `cogroup`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Aggregates a grouped stream and additional streams into a table with one value per key. After
/// `windowedBy`, the windows apply to all streams. Their topics must have the same number of
/// partitions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Cogroup {
    /// CEL expression for the initial aggregate.
    pub init: Cel,
    /// CEL expression that adds a record of this stream to the current aggregate, `agg`.
    pub add: Cel,
    /// The additional streams.
    #[schemars(length(min = 1, max = 16))]
    pub with: Vec<CogroupMember>,
    /// CEL expression that merges the aggregates of two sessions, `agg` and `value`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merge: Option<Cel>,
}

/// An additional stream of a `cogroup`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct CogroupMember {
    /// Name of a source, or of an earlier pipeline that yields a stream or a grouped stream.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// CEL expression that adds a record of this stream to the current aggregate, `agg`.
    pub add: Cel,
}
