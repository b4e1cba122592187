//! `mapValues`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Transforms the value of each stream record or table row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct MapValues {
    /// CEL expression of the value.
    pub value: Cel,
    /// For a table, materializes the result in a store named after the step, so that joins do not
    /// recompute it. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub materialized: bool,
}
