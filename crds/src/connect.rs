//! `Connect`: a group of Connect workers.
//!
//! [`resource`] is the kind. [`Connect`] and [`ConnectSpec`] of this module itself are those of release 0.1.

pub(crate) mod kind;
pub mod resource;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[allow(deprecated)]
pub use crate::compat::connect::{Connect, ConnectSpec};
use crate::condition::Condition;

/// Worker keys that the operator sets itself, so that no spec may.
pub const OPERATOR_KEYS: &[&str] = &[
    "bootstrap.servers",
    "group.id",
    "listeners",
    "rest.advertised.host.name",
    "rest.advertised.listener",
    "rest.advertised.port",
];

/// Annotation: names of Secrets, with commas between them. Workers see the keys of each as files in its folder below [`SECRETS_DIR`].
pub const SECRETS: &str = "vltava.dev/secrets";
/// Annotation: as [`SECRETS`], for ConfigMaps and [`CONFIG_MAPS_DIR`].
pub const CONFIG_MAPS: &str = "vltava.dev/config-maps";
/// Where Secrets are mounted.
pub const SECRETS_DIR: &str = "/mnt/secrets";
/// Where ConfigMaps are mounted.
pub const CONFIG_MAPS_DIR: &str = "/mnt/config-maps";

/// What the worker group is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConnectStatus {
    /// The `metadata.generation` that this status speaks of.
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
    /// Workers that exist.
    #[serde(default)]
    pub replicas: i32,
    /// Workers that are ready.
    #[serde(default)]
    pub ready_replicas: i32,
    /// Label selector of the workers' pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
    /// Volumes of workers that are or were. Once there is one, the storage class stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volumes: Option<i32>,
}
