//! The role of a cluster that has a peer in another region, and the requests that change it.

use serde::{Deserialize, Serialize};

use crate::PointId;

/// A cluster's role. It changes in this order, and from `Promoting` back to `Primary`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// Serves clients, and takes restore points.
    #[default]
    Primary,
    /// Rejects writes, and takes a final restore point.
    Demoting,
    /// Serves no clients, and follows its peer's archive.
    Standby,
    /// Has stopped following, and becomes the primary. This cannot be cancelled.
    Promoting,
}

/// A change of role. The cluster stores it until it can be carried out, or another one replaces it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RoleChange {
    /// Makes a primary a standby, once its peer has caught up.
    Demote,
    /// Makes a standby the primary, once it has its peer's final restore point. Also cancels a
    /// requested demotion that has not written that point.
    Promote,
    /// Makes a standby the primary without its peer.
    Failover {
        /// Whether to use the newest restore point even if it is partial.
        allows_partial: bool,
    },
}

/// The state of a cluster that has a peer, or has had one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StandbyStatus {
    pub role: Role,
    /// The URL of the peer's archive, if one is configured.
    pub peer: Option<String>,
    /// The change that has been requested and has not finished.
    pub requested: Option<RoleChange>,
    /// The reason that the change has not finished.
    pub waiting_for: Option<String>,
    /// The reason that a standby cannot follow its peer, or that a primary cannot check its peer.
    pub error: Option<String>,
    /// Whether the error needs an administrator.
    pub is_stalled: bool,
    /// Whether the cluster gave up the primary role because its peer had been promoted.
    pub is_fenced: bool,
    /// The restore points in the standby's region. A primary reads them from its peer's archive.
    pub copied: Copied,
    /// The newest restore point that the replicas of a standby's live brokers have.
    pub applied_point: Option<PointId>,
    /// On a primary, the reason that a demotion would not begin now.
    pub demotion_blocker: Option<String>,
    /// The cluster's last promotion.
    pub promotion: Option<Promotion>,
}

/// The data that a failover would keep.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Copied {
    /// The newest complete restore point, which a failover uses by default.
    pub complete_point: Option<PointId>,
    /// The newest restore point, which may be partial.
    pub newest_point: Option<PointId>,
    /// The reason that the newest point is partial, if it is.
    pub partial_reason: Option<String>,
    /// The oldest of the topics that are behind the newest point. All others are as recent as it is.
    pub lagging_topics: Vec<LaggingTopic>,
    /// The number of all such topics.
    pub lagging_count: usize,
    /// Whether the newest point is the last one of a demoted primary.
    pub is_final: bool,
    /// The number of promotions up to the newest point. The standby's own would have the next number.
    pub promotions: u64,
}

/// A topic with a partition that a restore point has only up to an earlier time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaggingTopic {
    pub name: String,
    /// The Unix time of the last restore point that had all its partitions up to date.
    pub time_ms: i64,
}

/// A promotion that has begun or finished.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Promotion {
    /// The number of promotions in the history of the data, including this one. It is 0 for a cluster
    /// that was promoted without any data.
    pub number: u64,
    /// The number of the last promotion that may have lost records, or 0. State outside the cluster that
    /// is older than that promotion may refer to offsets that have been used again.
    pub last_failover: u64,
    /// The Unix time at which it began.
    pub time_ms: i64,
    /// The restore point that the cluster continued from.
    pub point: Option<PointId>,
    /// Describes the data that may be lost. `None` after a switchover.
    pub loss: Option<String>,
}
