//! `groupBy`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Groups a stream or table by a new key, through a repartition topic. Records with a null key or
/// value are not grouped.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct GroupBy {
    /// CEL expression of the group's key.
    pub key: Cel,
    /// CEL expression for the grouped value. Default: the record's value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Cel>,
}
