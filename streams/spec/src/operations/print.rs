//! `print`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Prints each record of a stream to the worker's standard output, as `[label]: key, value`, and
/// ends the pipeline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Print {
    /// Prefix of each line. Default: the step's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub label: Option<String>,
}
