//! `peek`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Writes a line to the worker's log for each record of a stream, and passes the record on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Peek {
    /// CEL expression for the log message.
    pub message: Cel,
}
