//! The current resource types.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::plugin::Plugin;
use super::{ConnectStatus, OPERATOR_KEYS};
use crate::common::{LocalRef, Resources, Storage, one};
use crate::config;
use crate::pod::PodSettings;
use crate::user::access::Access;

const DIRECTORY_PATTERN: &str = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$";

super::kind::connect! {
    /// Desired state of the worker group.
    #[derive(JsonSchema)]
    #[non_exhaustive]
    pub struct ConnectSpec {
        /// Cluster that the workers use.
        pub cluster_ref: LocalRef,
        /// Implementation of the workers. `vltava`, the default, runs the built-in connectors.
        /// `kafka` runs Apache Kafka's Java workers with `plugins`. Immutable.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub runtime: Option<ConnectRuntime>,
        /// Java connectors, converters and transformations for `runtime: kafka`. A change is tested
        /// in a separate pod, and restarts the workers only if every plugin loads.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256))]
        pub plugins: Vec<Plugin>,
        /// Number of workers. Scaling between one and several restarts the first worker.
        /// Zero stops all connectors. `vltava up` always runs one.
        #[serde(default = "one")]
        #[schemars(range(min = 0, max = 1000))]
        pub replicas: i32,
        /// Volume of each worker, mounted at `/var/lib/vltava` and retained when the Connect is
        /// deleted. File connectors resolve relative paths in its `files` directory, so a task that
        /// moves to another worker sees different files.
        #[serde(default)]
        pub storage: Storage,
        /// Kafka Connect worker configuration, such as `value.converter`. Addresses and `group.id`
        /// are managed by the operator and cannot be set. Changes restart the workers.
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        #[schemars(schema_with = "config_schema")]
        pub config: BTreeMap<String, String>,
        /// Container image of the workers. Default: the operator's default image at the time the
        /// workers were created, so upgrading the operator does not restart them. Removing this
        /// field switches to the operator's current default. With `runtime: kafka`, an image with
        /// Java and with Kafka in `/opt/kafka`; default: `apache/kafka`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 512))]
        pub image: Option<String>,
        /// CPU and memory of each worker. Default: requests of 100m and 128Mi, and a 1Gi memory
        /// limit. With `runtime: kafka`, the memory request is 1Gi and the limit 2Gi.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
        /// Permissions on a secured cluster in addition to those derived from Connectors. Use this
        /// for connectors created over REST.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub access: Option<Access>,
        /// Labels, placement and other settings of the pods.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pod: Option<PodSettings>,
        /// Secrets to mount under `/mnt/secrets`. Changing the list restarts the workers.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub secrets: Vec<SecretMount>,
        /// ConfigMaps to mount under `/mnt/config-maps`. Changing the list restarts the workers.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub config_maps: Vec<ConfigMapMount>,
    }
}

impl ConnectSpec {
    /// Creates a single-worker spec with default settings.
    #[must_use]
    pub fn new(cluster_ref: LocalRef) -> Self {
        Self {
            cluster_ref,
            runtime: None,
            plugins: Vec::new(),
            replicas: one(),
            storage: Storage::default(),
            config: BTreeMap::new(),
            image: None,
            resources: None,
            access: None,
            pod: None,
            secrets: Vec::new(),
            config_maps: Vec::new(),
        }
    }

    /// Returns whether the workers are Apache Kafka's.
    #[must_use]
    pub fn runs_kafka(&self) -> bool {
        self.runtime == Some(ConnectRuntime::Kafka)
    }
}

/// Implementation of Connect workers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ConnectRuntime {
    Vltava,
    Kafka,
}

/// A mounted Secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct SecretMount {
    /// Name of the directory, as in `${dir:/mnt/secrets/NAME:KEY}`.
    #[schemars(length(max = 253), regex(pattern = DIRECTORY_PATTERN))]
    pub name: String,
    /// The Secret, which Kustomize can rename.
    pub secret_ref: LocalRef,
}

/// A mounted ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct ConfigMapMount {
    /// Name of the directory, as in `${dir:/mnt/config-maps/NAME:KEY}`.
    #[schemars(length(max = 253), regex(pattern = DIRECTORY_PATTERN))]
    pub name: String,
    /// The ConfigMap, which Kustomize can rename.
    pub config_map_ref: LocalRef,
}

fn config_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let message = "config may not set bootstrap.servers, group.id, listeners or rest.advertised keys: the operator sets them";
    config::schema_without(OPERATOR_KEYS, message)
}
