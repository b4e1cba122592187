//! `repartition`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Sends a stream through a repartition topic, so that records with the same key reach the same
/// task. Records without a key are dropped.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Repartition {
    /// Number of partitions, and thus of downstream tasks. Cannot be changed later. Default: the
    /// stream's partition count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_535))]
    pub partitions: Option<i32>,
}
