//! `ScheduledBackup`: takes backups periodically, and deletes old ones.

mod schedule;
mod zoned;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::schedule::{Plan, Schedule, ScheduleError};
use crate::cluster::optional_time;
use crate::common::LocalRef;
use crate::condition::Condition;
use crate::rules::{immutable, max_name_length};

/// The label of a Backup that has the name of its ScheduledBackup.
pub const LABEL: &str = "vltava.dev/scheduled-backup";

/// A schedule of backups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, CustomResource, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[kube(
    group = "vltava.dev",
    version = "v1alpha1",
    kind = "ScheduledBackup",
    namespaced,
    status = "ScheduledBackupStatus",
    derive = "PartialEq",
    shortname = "vsb",
    category = "vltava",
    doc = "Creates Backups named NAME-YYYYMMDDHHMM (in UTC) on a schedule, and deletes the oldest \
     ones from the archive. Deleting it retains all backups.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the schedule is valid and its Cluster can take backups."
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
        name = "Schedule",
        type_ = "string",
        json_path = ".spec.schedule",
        description = "Cron expression."
    ),
    printcolumn(
        name = "Suspend",
        type_ = "boolean",
        json_path = ".spec.suspend",
        description = "Whether the schedule is suspended."
    ),
    printcolumn(
        name = "Last backup",
        type_ = "date",
        json_path = ".status.lastSuccessfulTime",
        description = "Age of the newest complete backup."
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
#[kube(validation = immutable("spec.clusterRef", "create another ScheduledBackup"))]
#[kube(validation = max_name_length("ScheduledBackup", 63))]
#[non_exhaustive]
pub struct ScheduledBackupSpec {
    /// A Cluster with `spec.archive`.
    pub cluster_ref: LocalRef,
    /// Cron expression with five fields, as in a CronJob, such as `0 3 * * *`. After missed times,
    /// one backup is taken.
    #[schemars(length(min = 1, max = 256))]
    pub schedule: String,
    /// Time zone of the schedule, such as `Europe/Prague`. Default: UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
    /// Whether to stop taking and deleting backups.
    #[serde(default)]
    pub suspend: bool,
    /// Whether to take the first backup without waiting for the schedule.
    #[serde(default)]
    pub immediate: bool,
    /// Number of complete backups to keep. Older ones are deleted from the archive.
    #[serde(default = "default_history_limit")]
    #[schemars(range(min = 1, max = 500))]
    pub history_limit: i32,
}

fn default_history_limit() -> i32 {
    7
}

/// Observed state of the schedule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ScheduledBackupStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Time at which the last backup was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub last_schedule_time: Option<Time>,
    /// Restore point of the newest complete backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub last_successful_time: Option<Time>,
    /// Time of the next backup. Absent while the schedule is suspended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub next_schedule_time: Option<Time>,
}
