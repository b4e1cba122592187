//! `sort`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Cel, Duration};

/// Emits the records of each partition in timestamp order. Records with equal timestamps keep their
/// order. Held records survive restarts, and are emitted at the end of input.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Sort {
    /// CEL expression for a new key, as with `selectKey`. A constant sorts the whole stream in one
    /// partition. Default: the record's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Cel>,
    /// How long a record waits for earlier ones, in stream time, such as `30s`. A record that is
    /// further out of order is dropped as late.
    pub grace: Duration,
}
