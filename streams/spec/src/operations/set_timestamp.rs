//! `setTimestamp`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Cel;

/// Sets the event time of each record of a stream. Use it where a source's `timestamp` cannot, such
/// as after `flatMapValues` or a window.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct SetTimestamp {
    /// CEL expression for the new time, in any form that a source's `timestamp` accepts.
    pub timestamp: Cel,
}
