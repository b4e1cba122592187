//! Rights of workers that the operator cannot find out by itself.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A name, a prefix with `*` behind it, or `*` alone.
pub(super) const TOPIC_PATTERN: &str = r"^([a-zA-Z0-9._-]+\*?|\*)$";

/// Further rights of workers. A `*` at the end of a name stands for all names that begin so.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Access {
    /// Topics that they may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
    pub reads: Vec<String>,
    /// Topics that they may write and create.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
    pub writes: Vec<String>,
    /// Consumer groups that they may use and delete. That of a sink connector is `connect-` and its name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 249)))]
    pub groups: Vec<String>,
}
