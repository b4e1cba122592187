//! `reduce`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Combines the values of each group into one value of the same type, producing a table. The first
/// value is the initial aggregate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Reduce {
    /// CEL expression that adds a record to the current aggregate, `agg`.
    pub add: Cel,
    /// CEL expression that removes a record from the current aggregate, `agg`, when a table row
    /// changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtract: Option<Cel>,
}
