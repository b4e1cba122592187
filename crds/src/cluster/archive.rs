//! A cluster's archive in an object store, and its recovery from the archive of another cluster.

mod settings;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::settings::{
    ArchiveError, BrokerSettings, PEER_URL, RECOVERY_BROKERS, RECOVERY_URL, URL,
};
use super::console::SecretKeyRef;
use super::optional_time;

/// Type of the condition that reports whether restore points are current.
pub const ARCHIVING: &str = "Archiving";

const DURATION_PATTERN: &str = r"^[1-9][0-9]{0,5}[smhd]$";
/// Has no `m`, which other operators read as months.
const RETENTION_PATTERN: &str = r"^[1-9][0-9]{0,5}[shd]$";

/// Declares a struct that starts with the fields of a store. `#[serde(flatten)]` would accept
/// unknown fields.
macro_rules! store {
    ($(#[$attribute:meta])* pub struct $name:ident { $($fields:tt)* }) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, rename_all = "camelCase")]
        #[non_exhaustive]
        pub struct $name {
            /// `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `az://CONTAINER/PREFIX`, or a directory.
            /// On Kubernetes, a directory must be on a volume of `spec.pod` that all nodes share.
            #[schemars(length(min = 1, max = 1024))]
            pub url: String,
            /// Address of a store that is not the cloud's own, such as `https://s3.example.com`.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schemars(length(max = 1024), regex(pattern = r"^https?://[^@?\s]+$"))]
            pub endpoint: Option<String>,
            /// Region of an S3 bucket.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schemars(length(min = 1, max = 64))]
            pub region: Option<String>,
            /// Name of an Azure storage account.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schemars(length(min = 1, max = 64))]
            pub storage_account: Option<String>,
            /// Keys in Secrets. Changing their values restarts the brokers one at a time. Default:
            /// the workload identity of `spec.pod.serviceAccount`.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub credentials: Option<Credentials>,
            /// The CAs to trust instead of the system's, as PEM.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub ca_secret_ref: Option<SecretKeyRef>,
            $($fields)*
        }
    };
}

store! {
    /// The location of an archive, and the means to reach it.
    pub struct Store {}
}

store! {
    /// The location of a cluster's own archive, and the schedule of its restore points.
    pub struct Archive {
        /// Time between restore points, as a number and one of `s`, `m`, `h` and `d`. Default:
        /// `30s`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(max = 8), regex(pattern = DURATION_PATTERN))]
        pub interval: Option<String>,
        /// Time for which every restore point is kept, as a number and one of `s`, `h` and `d`.
        /// Those of Backups are kept longer. Default: `7d`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(max = 8), regex(pattern = RETENTION_PATTERN))]
        pub retention: Option<String>,
    }
}

impl Archive {
    fn store(&self) -> Store {
        let Self { url, endpoint, region, storage_account, credentials, ca_secret_ref, .. } =
            self.clone();
        Store { url, endpoint, region, storage_account, credentials, ca_secret_ref }
    }
}

/// Static credentials of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Credentials {
    /// The ID of an S3 access key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_key_id_ref: Option<SecretKeyRef>,
    /// The secret of an S3 access key, an Azure account key, or a Google service account key as
    /// JSON.
    pub secret_key_ref: SecretKeyRef,
}

/// The initial content of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Bootstrap {
    /// Restores another cluster's topics, group offsets, configs, ACLs, users, quotas and schemas,
    /// unless this cluster already has topics. Resources that refer to the Cluster wait for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
}

/// The recovery of a whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Recovery {
    /// The archive to restore. It is only read, and must differ from `spec.archive`.
    pub source: Store,
    /// The restore point. Default: the newest complete one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_target: Option<RecoveryTarget>,
}

/// Selects a restore point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [{
    "rule": "!has(self.time) || !has(self.backup)",
    "message": "set either time or backup",
}]))]
#[non_exhaustive]
pub struct RecoveryTarget {
    /// Selects the last point at or before this time, such as `2027-01-31T09:30:00Z`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub time: Option<Time>,
    /// Selects the point of this backup in the archive. Its Backup need not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[A-Za-z0-9._-]+$"))]
    pub backup: Option<String>,
    /// Whether to accept a point at which some partitions are behind or transactions are split.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_partial: bool,
}

/// The period to which a cluster can be restored. It is updated about once a minute.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ArchiveStatus {
    /// Start of the period in which every restore point is kept. Backups can be older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub first_restore_point: Option<Time>,
    /// Time of the newest complete restore point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub newest_restore_point: Option<Time>,
}

/// Phase of a recovery or a Restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum RestorePhase {
    #[default]
    Pending,
    Running,
    Completed,
    Failed,
    Skipped,
}

/// Progress of a recovery or a Restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct RestoreProgress {
    /// `Pending` until the topics exist, then `Running`, and finally `Completed` or `Failed`.
    /// `Skipped` if it does not apply to the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<RestorePhase>,
    /// Reason why it has failed, is waiting or was skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Time of the selected restore point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub restore_point: Option<Time>,
    /// Bytes that all replicas have to copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_total: Option<i64>,
    /// Percentage of those bytes that is copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<i32>,
    /// Time at which the operator observed the phase `Completed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "optional_time")]
    pub completion_time: Option<Time>,
}
