//! `foreach`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Writes a line to the worker's log for each record of a stream, and ends the pipeline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Foreach {
    /// CEL expression for the log message.
    pub message: Cel,
}
