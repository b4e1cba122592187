//! `split`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Cel, Name};

/// Routes each record of a stream to the first matching branch. Later pipelines read a branch by
/// name. Unmatched records continue in this pipeline, which may also end here.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Split {
    /// The branches, in the order in which they are tried.
    #[schemars(length(min = 1, max = 64))]
    pub branches: Vec<Branch>,
}

/// A branch of a stream.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Branch {
    /// Name of the branch, unique in the application.
    pub name: Name,
    /// CEL expression that selects the branch's records.
    #[serde(rename = "where")]
    pub condition: Cel,
}
