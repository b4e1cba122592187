//! The resource as it is today.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ConnectStatus, OPERATOR_KEYS};
use crate::common::{LocalRef, Resources, Storage, one};
use crate::config;
use crate::pod::PodSettings;
use crate::user::access::Access;

super::kind::connect! {
    /// What the worker group should be.
    #[derive(JsonSchema)]
    #[non_exhaustive]
    pub struct ConnectSpec {
        /// Cluster that the workers use.
        pub cluster_ref: LocalRef,
        /// Number of workers, which share the tasks. Going from one to several, or back, restarts the first. `vltava up` runs one.
        #[serde(default = "one")]
        #[schemars(range(min = 1, max = 1000))]
        pub replicas: i32,
        /// Volume of each worker, mounted at `/var/lib/vltava`. The file connectors' relative paths resolve in its
        /// folder `files`, so a task that moves to another worker finds other files. It is kept when the Connect is deleted.
        #[serde(default)]
        pub storage: Storage,
        /// Worker configuration, by Kafka Connect's keys, such as `value.converter`. Addresses and `group.id` are
        /// the operator's and may not be set here. A change restarts the workers.
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        #[schemars(schema_with = "config_schema")]
        pub config: BTreeMap<String, String>,
        /// Container image of the workers. Default: the image that the operator was installed with when the
        /// workers were created; an upgrade of the operator does not change it and so restarts nothing. An image that
        /// was written here and is taken away again gives way to the one that the operator is installed with by then.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 512))]
        pub image: Option<String>,
        /// CPU and memory of each worker. Default: 100m and 128Mi are requested, 1Gi is the limit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub resources: Option<Resources>,
        /// Rights on a protected cluster, beside those that the operator finds in the Connectors: for connectors that are made over REST.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub access: Option<Access>,
        /// Labels, placement and other settings of the pods.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pod: Option<PodSettings>,
    }
}

impl ConnectSpec {
    /// One worker of a cluster, with every default.
    #[must_use]
    pub fn new(cluster_ref: LocalRef) -> Self {
        Self {
            cluster_ref,
            replicas: one(),
            storage: Storage::default(),
            config: BTreeMap::new(),
            image: None,
            resources: None,
            access: None,
            pod: None,
        }
    }
}

fn config_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let message = "config may not set bootstrap.servers, group.id, listeners or rest.advertised keys: the operator sets them";
    config::schema_without(OPERATOR_KEYS, message)
}
