//! `Restore`: restores topics from an archive into a running cluster.

use std::collections::BTreeMap;

use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster::archive::{RecoveryTarget, RestoreProgress};
use crate::common::LocalRef;
use crate::condition::Condition;
use crate::config;
use crate::rules::{immutable, max_name_length};

const TOPIC_PATTERN: &str = r"^[a-zA-Z0-9._-]+$";

/// A request to restore topics once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "Restore",
    namespaced,
    status = "RestoreStatus",
    derive = "PartialEq",
    shortname = "vrs",
    category = "vltava",
    doc = "Restores topics from an archive into a running Cluster, once and with their original \
     offsets. It only creates topics, and fails if one exists. Deleting it retains them.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the topics are restored."
    ),
    printcolumn(
        name = "Status",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason",
        description = "Reason of the Ready condition."
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the Cluster."
    ),
    printcolumn(
        name = "Phase",
        type_ = "string",
        json_path = ".status.phase",
        description = "Pending, Running, Completed, Failed or Skipped."
    ),
    printcolumn(
        name = "Percent",
        type_ = "integer",
        json_path = ".status.percent",
        description = "Percentage of the bytes that is copied."
    ),
    printcolumn(
        name = "Restore point",
        type_ = "string",
        json_path = ".status.restorePoint",
        description = "Time of the selected restore point."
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
#[kube(validation = immutable("spec", "delete and recreate the Restore"))]
#[kube(validation = max_name_length("Restore", 63))]
#[non_exhaustive]
pub struct RestoreSpec {
    /// The Cluster that receives the topics. It cannot be a RemoteCluster.
    pub cluster_ref: LocalRef,
    /// The archive to read: `archive` for the Cluster's `spec.archive`, or `recovery` for its
    /// `spec.bootstrap.recovery.source`.
    #[serde(default)]
    pub source: RestoreSource,
    /// The restore point. Default: the newest complete one that has the topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_target: Option<RecoveryTarget>,
    /// The topics to restore. The offsets of their consumer groups are not restored.
    #[schemars(length(min = 1, max = 100))]
    pub topics: Vec<RestoredTopic>,
}

/// The archive that a Restore reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum RestoreSource {
    #[default]
    Archive,
    Recovery,
}

/// A topic to restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct RestoredTopic {
    /// Kafka name of the topic at the restore point.
    #[schemars(length(max = 249), regex(pattern = TOPIC_PATTERN))]
    pub name: String,
    /// Kafka name of the new topic. Default: `name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 249), regex(pattern = TOPIC_PATTERN))]
    pub new_name: Option<String>,
    /// Overrides of the topic's archived configs. Retention applies to the restored records
    /// immediately, so raise `retention.ms` to keep old ones.
    #[serde(
        default,
        skip_serializing_if = "BTreeMap::is_empty",
        deserialize_with = "config::deserialize"
    )]
    #[schemars(schema_with = "config::schema")]
    pub config: BTreeMap<String, String>,
}

impl RestoredTopic {
    /// Returns the name of the topic that the restore creates.
    #[must_use]
    pub fn target_name(&self) -> &str {
        self.new_name.as_deref().unwrap_or(&self.name)
    }
}

/// Observed state of the restore.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct RestoreStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Phase and progress.
    #[serde(flatten)]
    pub progress: RestoreProgress,
}
