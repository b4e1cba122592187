//! `Cluster`: brokers and their storage.
//!
//! [`resource`] defines the current types. [`Cluster`] and [`ClusterSpec`] in this module are the
//! release 0.1 types.

pub mod archive;
pub mod canary;
pub mod console;
pub(crate) mod kind;
pub mod listener;
pub mod maintenance;
pub mod network;
pub mod pool;
pub mod resource;
pub mod rest_proxy;
pub mod security;
pub mod sql_endpoint;
pub mod standby;
pub mod tenant;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::common::{Resources, Storage, one};
#[allow(deprecated)]
pub use crate::compat::cluster::{Cluster, ClusterSpec};
use crate::condition::Condition;

/// Type of the condition that exists while stored records or the archive await a repair.
pub const DAMAGED: &str = "Damaged";

/// Broker keys managed by the operator, which a spec may not set.
pub const OPERATOR_KEYS: &[&str] = &[
    "advertised.listeners",
    "broker.id",
    "broker.rack",
    "controller.listener.names",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.found.enable",
    "controller.quorum.voters",
    "inter.broker.listener.name",
    "listeners",
    "log.dir",
    "log.dirs",
    "node.id",
    "process.roles",
];

/// The default pool of brokers, and settings shared by all pools.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Brokers {
    /// Number of brokers. Scaling up moves partitions to the new brokers. Scaling down first drains
    /// the brokers with the highest IDs, or those in `removeIds`, and then removes them. Can be 0
    /// if a pool has brokers.
    #[serde(default = "one")]
    #[schemars(range(min = 0, max = 1000))]
    pub replicas: i32,
    /// IDs of nodes to remove, in any pool. When scaling down, they are removed instead of the
    /// highest IDs. If `replicas` is unchanged, new nodes replace them. New nodes never use a
    /// listed ID.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(range(min = 0)), extend("x-kubernetes-list-type" = "set"))]
    pub remove_ids: Vec<i32>,
    /// Volume of each broker. By default, it is kept when the Cluster is deleted.
    #[serde(default)]
    pub storage: Storage,
    /// Retention policy for the volumes of removed brokers.
    #[serde(default)]
    pub persistent_volume_claim_retention_policy: VolumeRetention,
    /// Maximum number of brokers in one zone that a rolling update restarts at a time. Brokers
    /// restart together only if the cluster confirms that this is safe. The first broker always
    /// restarts alone, and the active controller restarts last.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 100))]
    pub max_unavailable: i32,
    /// CPU and memory of each broker. Default: requests of 100m and 256Mi, and a 1Gi memory limit.
    /// With an archive or a recovery, the default memory request is 512Mi.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
}

impl Default for Brokers {
    fn default() -> Self {
        Self {
            replicas: one(),
            remove_ids: Vec::new(),
            storage: Storage::default(),
            persistent_volume_claim_retention_policy: VolumeRetention::default(),
            max_unavailable: one(),
            resources: None,
        }
    }
}

/// Settings for all partition reassignments started by the operator: scaling, replication factor
/// changes, and Rebalances that do not override them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ClusterRebalance {
    /// Reassignment throttle in bytes per second, per broker and direction, as a Kubernetes
    /// quantity such as `50Mi`. It is applied before reassignments start, as the cluster-wide
    /// default of `reassignment.replication.throttled.rate`. Changes take effect without a restart,
    /// and removing the field removes the limit. If the field was never set, the broker config is
    /// left unchanged and is unlimited by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        regex(pattern = r"^[0-9]*[1-9][0-9]*(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$")
    )]
    pub bandwidth: Option<String>,
}

/// Volume retention policy, modeled on that of a StatefulSet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct VolumeRetention {
    /// Policy for the volume of a broker removed by scaling down. `Retain` keeps it for a later
    /// broker with the same ID. `Delete` deletes it after the broker is drained.
    #[serde(default)]
    pub when_scaled: Retention,
    /// Policy for a `Lost` claim, whose PersistentVolume no longer exists. `Retain` waits for an
    /// administrator to restore the volume or request a replacement by annotating the claim.
    /// `Replace` creates an empty volume and replicates to it once the other brokers are in sync. A
    /// volume that held the only copy of any data is never replaced automatically.
    #[serde(default)]
    pub when_lost: LostVolume,
}

/// Policy for a lost volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum LostVolume {
    #[default]
    Retain,
    Replace,
}

/// Whether to retain or delete a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Retention {
    #[default]
    Retain,
    Delete,
}

/// Observed state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`. With `spec.archive`, also `Archiving`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Kafka cluster ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// Address for clients inside Kubernetes, as `host:port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap: Option<String>,
    /// Current number of brokers of `spec.brokers`, for the `scale` subresource.
    #[serde(default)]
    pub replicas: i32,
    /// Number of ready brokers in all pools.
    #[serde(default)]
    pub ready_replicas: i32,
    /// Label selector of the pods of `spec.brokers`, for the `scale` subresource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
    /// Number of volumes of current and former brokers of `spec.brokers`. Once a volume exists, the
    /// storage class is immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volumes: Option<i32>,
    /// Status of each broker.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["id"]))]
    pub brokers: Vec<BrokerStatus>,
    /// The scaling operation in progress. The operator records it before acting, so that it can
    /// resume after a restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scaling: Option<Scaling>,
}

/// Progress of a scaling operation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Scaling {
    /// IDs of new brokers that have yet to receive their partitions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub adding: Vec<i32>,
    /// IDs of brokers that are being drained or are not yet unregistered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removing: Vec<i32>,
    /// The broker whose volume is being replaced. Set until it has caught up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacing: Option<Replacing>,
    /// Bytes remaining to move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_left: Option<i64>,
    /// Peak number of bytes to move since `startTime`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_total: Option<i64>,
    /// Start time of the reassignments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub start_time: Option<Time>,
    /// Topics that currently cannot be reassigned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocked_topics: Vec<String>,
}

/// A volume that is being replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Replacing {
    /// Broker ID.
    pub id: i32,
    /// UID of the PersistentVolumeClaim being replaced.
    pub claim_uid: String,
    /// The broker's directory IDs known to the metadata quorum: the one being replaced and any
    /// older ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub directory_ids: Vec<String>,
}

pub(crate) fn optional_time(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "string", "format": "date-time"})
}

/// Observed state of a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokerStatus {
    /// Kafka node ID.
    pub id: i32,
    /// Whether the broker's pod is ready and up to date.
    pub ready: bool,
    /// Name of the broker's pod.
    pub pod: String,
    /// Zone of the broker's node, used as its rack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// Reason why the broker is not ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
}
