//! `count`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Counts the records of each group, producing a table of longs. It has no settings: write `{}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Count {}
