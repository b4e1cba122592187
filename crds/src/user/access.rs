//! Worker permissions that the operator cannot derive.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A name, a prefix followed by `*`, or `*` alone.
pub(super) const TOPIC_PATTERN: &str = r"^([a-zA-Z0-9._-]+\*?|\*)$";

/// Additional worker permissions. A trailing `*` matches by prefix.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Access {
    /// Topics that the workers may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
    pub reads: Vec<String>,
    /// Topics that the workers may write and create.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(max = 249), regex(pattern = TOPIC_PATTERN)))]
    pub writes: Vec<String>,
    /// Consumer groups that the workers may use and delete. A sink connector's group is
    /// `connect-NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 249)))]
    pub groups: Vec<String>,
    /// Transactional ids that the workers may use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 249)))]
    pub transactional_ids: Vec<String>,
}
