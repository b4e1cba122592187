//! `filterNot`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Drops the records of a stream, or the rows of a table, for which a condition holds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct FilterNot {
    /// CEL expression that is true for the records to drop.
    #[serde(rename = "where")]
    pub condition: Cel,
    /// For a table, materializes the result in a store named after the step, so that joins do not
    /// recompute it. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub materialized: bool,
}
