//! A cluster that is paired with one in another region. The standby follows the primary's archive.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::archive::Store;
use super::optional_time;

/// Type of the condition that reports whether the standby's region has a recent restore point.
pub const STANDBY_CURRENT: &str = "StandbyCurrent";
/// Type of the condition that reports whether clients can still log in after a promotion.
pub const CREDENTIALS_READY: &str = "CredentialsReady";
/// Reason of the condition `Ready` of a healthy standby.
pub const STANDBY: &str = "Standby";

/// The other cluster of a pair, and the desired role of this one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [{
    "rule": "!has(self.force) || (has(self.promote) && self.promote)",
    "message": "force requires promote",
}, {
    "rule": "!has(self.allowPartial) || !self.allowPartial || has(self.force)",
    "message": "allowPartial requires force",
}]))]
#[non_exhaustive]
pub struct Standby {
    /// The other cluster's archive. It is only read, and must differ from `spec.archive`. Changes
    /// restart the brokers one at a time.
    pub source: Store,
    /// Whether this cluster is or becomes the primary. A standby waits until the other cluster is
    /// demoted, and loses no record. Changing it from true to false demotes the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub promote: bool,
    /// Promotes a standby without the other cluster, which loses the records after
    /// `status.standby.restorePoint`. It must equal `status.standby.nextPromotion`, so the value of
    /// an old manifest never forces another failover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub force: Option<i64>,
    /// Lets `force` use the newest restore point even if it is partial. The topics in
    /// `status.standby.laggingTopics` are then older than the rest, and transactions can be split.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_partial: bool,
}

/// The role of a cluster in its pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum ClusterRole {
    Primary,
    Demoting,
    Standby,
    Promoting,
}

impl ClusterRole {
    /// Returns the serialized name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Primary => "Primary",
            Self::Demoting => "Demoting",
            Self::Standby => "Standby",
            Self::Promoting => "Promoting",
        }
    }
}

/// The role of a cluster, and the data in the standby's region, as the brokers last reported them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct StandbyStatus {
    /// `Primary`, `Demoting`, `Standby` or `Promoting`. Absent until the brokers have reported it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<ClusterRole>,
    /// The state, or the reason why a change of role is waiting.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// Time of the newest complete restore point in the standby's region, which a failover keeps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub restore_point: Option<Time>,
    /// Time of the newest restore point there, which a failover with `allowPartial` keeps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub newest_restore_point: Option<Time>,
    /// Reason why the newest restore point is partial, if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_reason: Option<String>,
    /// The oldest of the topics that are behind the newest restore point.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lagging_topics: Vec<LaggingTopic>,
    /// Number of all topics that are behind the newest restore point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lagging_topic_count: Option<i64>,
    /// Whether the cluster gave up the primary role because the other one had been promoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fenced: bool,
    /// The last promotion of this cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_promotion: Option<Promotion>,
    /// Whether the operator has seen this primary with `promote`, so that removing it demotes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_demote: bool,
    /// The number that a promotion of this standby would have, and that `force` needs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_promotion: Option<i64>,
    /// Whether the brokers have a request for another role.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_requested: bool,
    /// Time at which the operator began to stop the workloads for a demotion that is in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub demotion_start_time: Option<Time>,
}

/// A topic that the newest restore point has only up to an earlier time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct LaggingTopic {
    /// Name of the topic.
    pub name: String,
    /// Time of the last restore point that had all its partitions up to date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub restore_point: Option<Time>,
}

/// A promotion that has begun or finished.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Promotion {
    /// Number of promotions in both clusters, including this one. 0 for the start of a new pair.
    pub number: i64,
    /// Number of the last promotion that was a failover, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failover: Option<i64>,
    /// Time at which it began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub time: Option<Time>,
    /// Time of the restore point that the cluster continued from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub restore_point: Option<Time>,
    /// The data that may be lost. Absent after a switchover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_loss: Option<String>,
}
