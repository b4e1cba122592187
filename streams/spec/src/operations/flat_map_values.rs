//! `flatMapValues`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Transforms each record of a stream into zero or more records, one per value in a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct FlatMapValues {
    /// CEL expression of the list of values.
    pub value: Cel,
}
