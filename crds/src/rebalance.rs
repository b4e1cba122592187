//! `Rebalance`: redistributes partitions among existing brokers.

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::LocalRef;
use crate::condition::Condition;
use crate::rules::fixed_ref;

/// A request to balance partitions across brokers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "Rebalance",
    namespaced,
    status = "RebalanceStatus",
    derive = "PartialEq",
    shortname = "vrb",
    category = "vltava",
    doc = "Partition reassignments that balance the brokers of a Cluster. They are proposed first, and \
     executed once you approve them. Scaling a Cluster moves partitions automatically and needs \
     no Rebalance.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether there is a proposal, or, once it is approved, whether it has been carried out."
    ),
    printcolumn(
        name = "Status",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
        description = "Reason of the Ready condition."
    ),
    printcolumn(
        name = "Phase",
        type_ = "string",
        json_path = ".status.phase",
        description = "Proposed, Executing or Completed."
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Cluster whose partitions move."
    ),
    printcolumn(
        name = "Approved",
        type_ = "boolean",
        json_path = ".spec.approved",
        description = "Whether the proposal is approved."
    ),
    printcolumn(
        name = "Moves",
        type_ = "integer",
        json_path = ".status.proposal.moves",
        description = "Partitions that the proposal moves."
    ),
    printcolumn(
        name = "Left",
        type_ = "integer",
        json_path = ".status.progress.partitionsLeft",
        description = "Partitions that are still to be moved."
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp",
        description = "Time since the object was created."
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition."
    )
)]
#[kube(validation = fixed_ref("phase", "clusterRef", "clusterRef cannot be changed once there is a proposal, which is for one cluster; create another Rebalance instead"))]
pub struct RebalanceSpec {
    /// Cluster to rebalance.
    pub cluster_ref: LocalRef,
    /// Whether to execute the plan. While false, `status.proposal` shows the planned moves. Setting
    /// it to true executes them once, and a completed rebalance is not repeated. Setting it back to
    /// false stops ongoing moves and creates a new proposal.
    #[serde(default)]
    pub approved: bool,
    /// Throttle in bytes per second, per broker and direction, as a Kubernetes quantity such as
    /// `50Mi`. It can be changed during the rebalance. The previous limit is restored when the
    /// rebalance completes or is stopped, but not if the Rebalance is deleted first. Default: the
    /// Cluster's `spec.rebalance.bandwidth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        regex(pattern = r"^[0-9]*[1-9][0-9]*(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$")
    )]
    pub bandwidth: Option<String>,
}

/// Phase of a rebalance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum RebalancePhase {
    /// The proposal waits for approval.
    #[default]
    Proposed,
    /// Partitions are being moved.
    Executing,
    /// All moves have finished.
    Completed,
}

/// Observed state of the rebalance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RebalanceStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Current phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<RebalancePhase>,
    /// The last plan before approval. Moves are replanned during execution, because partitions keep
    /// growing and moving.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposal: Option<Proposal>,
    /// Progress of the moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The throttle recorded before this rebalance set its own. It is restored at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_before: Option<LimitBefore>,
}

/// A throttle to restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LimitBefore {
    /// Previous cluster-wide default of `reassignment.replication.throttled.rate`, in bytes per
    /// second. Absent if it was unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<i64>,
}

/// A plan to balance the brokers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Proposal {
    /// Number of partitions to move.
    pub moves: i64,
    /// Bytes that would be copied.
    pub bytes: i64,
    /// Missing information and limitations that affected the plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The first planned moves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<ProposedMove>,
}

/// A partition that would be moved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProposedMove {
    /// Topic name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// Current replicas, preferred leader first.
    pub from: Vec<i32>,
    /// Target replicas.
    pub to: Vec<i32>,
}

/// Progress of a rebalance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// Number of partitions remaining.
    pub partitions_left: i64,
    /// Number of partitions currently moving.
    pub partitions_moving: i64,
    /// Upper bound on the bytes remaining to copy.
    pub bytes_left: i64,
}
