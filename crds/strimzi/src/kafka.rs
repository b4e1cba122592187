//! Kafka: a Cluster.

use crds::cluster::OPERATOR_KEYS;
use crds::cluster::security::SecurityMode;

use crate::catalog::{Catalog, Scope};
use crate::config::{self, has_prefix};
use crate::fields::Fields;
use crate::node_pool::{self, Defaults, Pool};
use crate::object::{Id, Object};
use crate::output::Output;
use crate::{pod, security};

/// Prefixes of the configs that either operator derives from listeners and authorization.
const SECURITY_PREFIXES: [&str; 8] = [
    "advertised.",
    "authorizer.",
    "listener.",
    "principal.builder.class",
    "sasl.",
    "security.",
    "ssl.",
    "super.user",
];
const SECURITY_EXCEPTIONS: [&str; 4] =
    ["sasl.server.max.receive.size", "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.protocol"];
const ZONE_LABEL: &str = "topology.kubernetes.io/zone";
const REPLICATION_FACTOR: &str = "default.replication.factor";
/// Number of brokers from which the operator replicates topics by default.
const REPLICATED_SIZE: i64 = 3;

/// The facts about a converted Cluster that other kinds depend on.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) id: Id,
    pub(crate) mode: SecurityMode,
    /// Whether the original enforced ACLs.
    pub(crate) had_authorization: bool,
    pub(crate) default_partitions: i64,
}

pub(crate) fn translate<'r>(
    object: &mut Object<'r>,
    pools: Vec<Object<'r>>,
    users: &[Object<'r>],
    catalog: &dyn Catalog,
) -> (Output, Cluster) {
    object.annotations.take("strimzi.io/kraft");
    let needs_pools = object.annotations.take("strimzi.io/node-pools") == Some("enabled".into());
    entity_operator(object.spec.map("entityOperator"));

    let mut kafka = object.spec.map("kafka");
    kafka.omit("version", "the Vltava release determines the Kafka version");
    kafka.omit("metadataVersion", "the operator manages feature levels");
    rack(&mut kafka);

    let mut pools: Vec<_> = pools.into_iter().map(Pool::read).collect();
    if pools.is_empty() && !needs_pools && kafka.has("replicas") {
        pools.push(Pool::inline(&mut kafka));
    }
    for key in ["replicas", "storage"] {
        kafka.omit(key, "not used, because the node pools define the nodes");
    }
    let mut template = kafka.map("template");
    let defaults = Defaults::read(&mut kafka, &mut template);
    let (nodes, shared_pod) = node_pool::layout(&pools, &defaults, &kafka.location);

    let config =
        config::translate(kafka.map("config"), |key, value| config_problem(key, value, catalog));
    let brokers: i64 = pools.iter().filter(|pool| pool.is_broker).map(|pool| pool.replicas).sum();
    if brokers >= REPLICATED_SIZE && !config.contains_key(REPLICATION_FACTOR) {
        kafka.at("config").key(REPLICATION_FACTOR).note(
            "not set, so the defaults are 3 replicas and min.insync.replicas 2, instead of 1 and 1",
        );
    }
    let partitions = config.get("num.partitions").and_then(config::text);
    let default_partitions = partitions.and_then(|text| text.trim().parse().ok()).unwrap_or(1);

    let had_authorization = kafka.has("authorization");
    let users: Vec<_> = users.iter().filter(|user| user.belongs_to(&object.id)).collect();
    let (access, mode) = security::translate(&mut kafka, &object.id.name, &users);
    let spec = nodes
        .with("config", config)
        .merged(access)
        .with("pod", shared_pod.merged(pod::service_account(&mut template)));
    (spec, Cluster { id: object.id.clone(), mode, had_authorization, default_partitions })
}

fn config_problem(key: &str, value: &str, catalog: &dyn Catalog) -> Option<String> {
    if OPERATOR_KEYS.contains(&key) {
        Some(config::MANAGED.to_owned())
    } else if has_prefix(key, &SECURITY_PREFIXES) && !SECURITY_EXCEPTIONS.contains(&key) {
        Some("the operator derives security configs from spec.security and spec.listeners".into())
    } else {
        config::property_problem(key, value)
            .or_else(|| catalog.why_unsupported(Scope::Broker, key, value))
    }
}

/// Vltava's operator always manages topics and users, so only their settings are reported.
fn entity_operator(mut operator: Fields<'_>) {
    let message = "one operator manages all resources; configure it in the Helm chart";
    for mut fields in [operator.map("topicOperator"), operator.map("userOperator"), operator] {
        fields.reject("watchedNamespace", "move the Topics and Users to the Cluster's namespace");
        for key in fields.keys() {
            fields.reject(&key, message);
        }
    }
}

fn rack(kafka: &mut Fields<'_>) {
    let mut rack = kafka.map("rack");
    if rack.take_if("topologyKey", ZONE_LABEL) {
        rack.take_if("type", "topology-label");
    } else if !rack.keys().is_empty() {
        rack.reject_all(format!("the rack is always the node's label {ZONE_LABEL}"));
    }
}
