//! The current resource types.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::archive::{Archive, ArchiveStatus, Bootstrap, Recovery, RestoreProgress};
use super::canary::{Canary, CanaryStatus};
use super::console::{Console, ConsoleStatus};
use super::listener::Listener;
use super::maintenance::Maintenance;
use super::pool::{Pool, PoolStatus, Role};
use super::rest_proxy::{RestProxy, RestProxyStatus};
use super::security::{Security, SecurityStatus};
use super::sql_endpoint::{SqlEndpoint, SqlEndpointStatus};
use super::standby::{Standby, StandbyStatus};
use super::{BrokerStatus, Brokers, ClusterRebalance, OPERATOR_KEYS};
use crate::config;
use crate::pod::PodSettings;
use crate::topic::DeletionPolicy;

super::kind::cluster! {
    /// Desired state of the cluster.
    #[derive(JsonSchema)]
    #[non_exhaustive]
    pub struct ClusterSpec {
        /// Broker count, storage and resources.
        #[serde(default)]
        pub brokers: Brokers,
        /// Additional groups of nodes, each with a role, storage, resources and placement. Removing
        /// a pool moves its partitions and votes to the remaining nodes first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub pools: Vec<Pool>,
        /// Kafka broker configuration, such as `auto.create.topics.enable` or
        /// `log.retention.hours`. Addresses, IDs, racks and directories are managed by the operator
        /// and cannot be set. With three or more brokers and no `default.replication.factor`,
        /// topics and the offsets topic default to 3 replicas and `min.insync.replicas` 2. Some
        /// keys, such as `message.max.bytes`, apply without a restart. Other changes restart the
        /// brokers one at a time, when it is safe.
        #[serde(
            default,
            skip_serializing_if = "BTreeMap::is_empty",
            deserialize_with = "config::deserialize"
        )]
        #[schemars(schema_with = "config_schema")]
        pub config: BTreeMap<String, String>,
        /// Settings for all partition reassignments.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub rebalance: Option<ClusterRebalance>,
        /// Container image of the brokers. Default: the operator's default image at the time the
        /// brokers were created, so upgrading the operator does not restart them. Removing this
        /// field switches to the operator's current default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 1, max = 512))]
        pub image: Option<String>,
        /// Encryption, authentication and authorization.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub security: Option<Security>,
        /// Listeners of a secured cluster in addition to `scram` and `mtls`, for external clients
        /// or token authentication.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
        pub listeners: Vec<Listener>,
        /// Labels, placement and other settings of the pods.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub pod: Option<PodSettings>,
        /// Deploys a REST proxy at `NAME-rest-proxy:8082`. Removing the field deletes the proxy.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub rest_proxy: Option<RestProxy>,
        /// Deploys the web console; open it with `kubectl vltava console`. If the security mode is
        /// `required`, it also serves HTTPS at `NAME-console:8080`, and users log in with their
        /// SCRAM passwords. Otherwise it listens only on loopback. Removing the field deletes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub console: Option<Console>,
        /// Deploys a read-only PostgreSQL endpoint for topics and views. If the security mode is
        /// `required`, it serves TLS at `NAME-sql:5432`, and users log in with their SCRAM
        /// passwords. Otherwise it listens only on loopback. Removing the field deletes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub sql: Option<SqlEndpoint>,
        /// Deploys a canary that measures the availability and latency of each broker. Removing the
        /// field deletes it. Neither change restarts a broker.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub canary: Option<Canary>,
        /// Stops the brokers, the REST proxy, the console, the SQL endpoint and the canary, and
        /// keeps the volumes. Scaling or a volume replacement finishes first. Other edits apply
        /// when the cluster wakes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub hibernate: bool,
        /// Maintenance windows, and the pace of rolling restarts.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub maintenance: Option<Maintenance>,
        /// Policy for the volumes when the Cluster is deleted. `retain` (default) keeps them.
        /// `delete` deletes them with all records, including the volumes of removed brokers.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub deletion_policy: Option<DeletionPolicy>,
        /// Backs up all topics and metadata continuously to an object store, and allows topics to
        /// set `remote.storage.enable`. The condition `Archiving` reports whether restore points
        /// are current. Changes restart the brokers one at a time. Deleting the Cluster retains the
        /// archive.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub archive: Option<Archive>,
        /// The initial content of a new cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub bootstrap: Option<Bootstrap>,
        /// Pairs this cluster with one in another region, and requires `archive`. The standby
        /// follows the primary's archive and serves no clients. Resources that refer to it wait for
        /// its promotion, and their workers are stopped.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub standby: Option<Standby>,
    }
}

impl ClusterSpec {
    /// Returns the desired number of brokers in all pools, excluding dedicated controllers.
    #[must_use]
    pub fn broker_count(&self) -> i32 {
        let pools = self.pools.iter().filter(|pool| pool.role == Role::Broker);
        pools.map(|pool| pool.replicas).fold(self.brokers.replicas, i32::saturating_add)
    }

    /// Returns `bootstrap.recovery`.
    #[must_use]
    pub fn recovery(&self) -> Option<&Recovery> {
        self.bootstrap.as_ref()?.recovery.as_ref()
    }
}

/// Observed state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterStatus {
    /// Fields shared with release 0.1.
    #[serde(flatten)]
    pub common: super::ClusterStatus,
    /// Status of each dedicated controller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["id"]))]
    pub controllers: Vec<BrokerStatus>,
    /// Status of each pool that has nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub pools: Vec<PoolStatus>,
    /// Security status. Absent if security is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub security: Option<SecurityStatus>,
    /// Broker version, as of the last time all brokers were serving. Multiple versions are
    /// separated by commas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The operator's default image, if the brokers run an older default. To upgrade, set the
    /// `vltava.dev/upgrade-to` annotation to this value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub available_image: Option<String>,
    /// Status of the REST proxy, if deployed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest_proxy: Option<RestProxyStatus>,
    /// Status of the console, if deployed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<ConsoleStatus>,
    /// Status of the SQL endpoint, if deployed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sql: Option<SqlEndpointStatus>,
    /// Status of the canary, if deployed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<CanaryStatus>,
    /// The period to which the cluster can be restored from `spec.archive`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<ArchiveStatus>,
    /// Progress of `spec.bootstrap.recovery`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<RestoreProgress>,
    /// The role of a cluster with `spec.standby`, and the data that a failover would keep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby: Option<StandbyStatus>,
}

impl From<super::ClusterStatus> for ClusterStatus {
    fn from(common: super::ClusterStatus) -> Self {
        Self { common, ..Self::default() }
    }
}

impl std::ops::Deref for ClusterStatus {
    type Target = super::ClusterStatus;

    fn deref(&self) -> &Self::Target {
        &self.common
    }
}

impl std::ops::DerefMut for ClusterStatus {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.common
    }
}

fn config_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let message = "config may not set ids, racks, listeners, log.dirs, process.roles or controller.quorum keys: the operator sets them";
    config::schema_without(OPERATOR_KEYS, message)
}
