//! `Connect`: a group of Connect workers.
//!
//! [`resource`] defines the current types. [`Connect`] and [`ConnectSpec`] in this module are the
//! release 0.1 types.

pub(crate) mod kind;
pub mod plugin;
#[doc(hidden)]
pub mod providers;
pub mod resource;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[allow(deprecated)]
pub use crate::compat::connect::{Connect, ConnectSpec};
use crate::condition::Condition;

/// Worker keys managed by the operator, which a spec may not set.
pub const OPERATOR_KEYS: &[&str] = &[
    "bootstrap.servers",
    "group.id",
    "listeners",
    "rest.advertised.host.name",
    "rest.advertised.listener",
    "rest.advertised.port",
];

/// Annotation with comma-separated Secret names. Each is mounted in a subdirectory of
/// [`SECRETS_DIR`].
pub const SECRETS: &str = "vltava.dev/secrets";
/// Annotation: as [`SECRETS`], for ConfigMaps and [`CONFIG_MAPS_DIR`].
pub const CONFIG_MAPS: &str = "vltava.dev/config-maps";
/// Where Secrets are mounted.
pub const SECRETS_DIR: &str = "/mnt/secrets";
/// Where ConfigMaps are mounted.
pub const CONFIG_MAPS_DIR: &str = "/mnt/config-maps";

/// Observed state of the worker group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConnectStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Reconciling` and `Stalled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Address of the REST API inside Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Version that the workers report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Current number of workers.
    #[serde(default)]
    pub replicas: i32,
    /// Number of ready workers.
    #[serde(default)]
    pub ready_replicas: i32,
    /// Label selector of the workers' pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
    /// Number of volumes of current and former workers. Once a volume exists, the storage class is
    /// immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volumes: Option<i32>,
}
