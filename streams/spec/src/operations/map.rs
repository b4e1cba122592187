//! `map`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Transforms the key and value of each record of a stream.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Map {
    /// CEL expression of the key.
    pub key: Cel,
    /// CEL expression of the value.
    pub value: Cel,
}
