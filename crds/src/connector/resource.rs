//! The resource: a connector, and where it runs.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ConnectorState, ConnectorStatus, OPERATOR_KEYS};
use crate::common::{LocalRef, Resources, Storage, one};
use crate::config;
use crate::pod::Placement;
use crate::user::access::Access;

super::kind::connector! {
    /// What the connector should be.
    #[derive(JsonSchema)]
    #[non_exhaustive]
    pub struct ConnectorSpec {
        /// Connect that runs the connector. A Connector has either this or `workers`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub connect_ref: Option<LocalRef>,
        /// Workers that run this connector and no other. The operator makes the Connect `NAME-workers` for them, which goes with the
        /// Connector; its topics and volumes stay.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub workers: Option<Workers>,
        /// Class of the connector, by Kafka's name (`org.apache.kafka.connect.file.FileStreamSourceConnector`) or
        /// the short one (`FileStreamSource`).
        #[schemars(length(min = 1, max = 256))]
        pub class: String,
        /// Most tasks that the connector may use. `kubectl scale` sets it.
        #[serde(default = "one")]
        #[schemars(range(min = 1, max = 1000))]
        pub tasks_max: i32,
        /// `running` works; `paused` keeps tasks and stops work; `stopped` gives the tasks up.
        #[serde(default)]
        pub state: ConnectorState,
        /// The connector's configuration, by its own keys, such as `topics` or `file`.
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        #[schemars(schema_with = "config_schema")]
        pub config: BTreeMap<String, String>,
        /// Rights on a protected cluster, beside those that the operator finds in `config`. All connectors of a Connect share their rights.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub access: Option<Access>,
    }
}

/// Workers of one connector. They have no image, configuration or Secrets: those take the right to edit a Connect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Workers {
    /// Cluster that the workers use.
    pub cluster_ref: LocalRef,
    /// Number of workers, which share the connector's tasks.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 1000))]
    pub replicas: i32,
    /// Volume of each worker, as that of a Connect. It is kept when the Connector is deleted.
    #[serde(default)]
    pub storage: Storage,
    /// CPU and memory of each worker. Default: 100m and 128Mi are requested, 1Gi is the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    /// Where the workers run. Other settings of pods take the right to edit the Connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<Placement>,
}

impl Connector {
    /// Name of the Connect that runs it. `None` unless it has exactly one of `connectRef` and `workers`.
    #[must_use]
    pub fn connect_name(&self) -> Option<String> {
        match (&self.spec.connect_ref, &self.spec.workers) {
            (Some(connect), None) => Some(connect.name.clone()),
            (None, Some(_)) => self.metadata.name.as_deref().map(workers_name),
            _ => None,
        }
    }
}

/// Name of the Connect that the operator makes for a Connector with `workers`.
#[must_use]
pub fn workers_name(connector: &str) -> String {
    format!("{connector}-workers")
}

fn config_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let message = "config may not set connector.class, tasks.max or name: use the fields class and tasksMax; the name is the object's";
    config::schema_without(OPERATOR_KEYS, message)
}
