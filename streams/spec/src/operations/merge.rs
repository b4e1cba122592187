//! `merge`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Name;

/// Adds the records of other streams to this one. The records of each stream keep their order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Merge {
    /// Names of sources, earlier pipelines or branches. They must be streams with the same key and
    /// value types as this one.
    #[schemars(length(min = 1, max = 64))]
    pub with: Vec<Name>,
}
