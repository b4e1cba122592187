//! `Backup`: a named restore point.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster::optional_time;
use crate::common::LocalRef;
use crate::condition::Condition;
use crate::rules::immutable;
use crate::topic::DeletionPolicy;

/// A request to keep the next complete restore point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "Backup",
    namespaced,
    status = "BackupStatus",
    derive = "PartialEq",
    shortname = "vb",
    category = "vltava",
    doc = "A restore point that the archive of a Cluster keeps under this object's name, beyond \
     its retention. It copies nothing. If the archive already has a backup of this name, the \
     object adopts it.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the archive has the backup."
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
        name = "Restore point",
        type_ = "string",
        json_path = ".status.restorePoint",
        description = "Time of the backup's restore point."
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
#[kube(validation = immutable("spec.clusterRef", "create another Backup"))]
#[non_exhaustive]
pub struct BackupSpec {
    /// A Cluster with `spec.archive`.
    pub cluster_ref: LocalRef,
    /// Policy for the backup when this object is deleted. `retain` keeps it in the archive.
    /// `delete` lets its restore point expire, unless the Cluster is already gone.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

impl BackupSpec {
    /// Creates a spec whose backup outlives the object.
    #[must_use]
    pub fn new(cluster_ref: LocalRef) -> Self {
        Self { cluster_ref, deletion_policy: DeletionPolicy::Retain }
    }
}

/// Observed state of the backup.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct BackupStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// URL of the archive that has the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_url: Option<String>,
    /// Time of the backup's restore point. Absent until that is complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub restore_point: Option<Time>,
}
