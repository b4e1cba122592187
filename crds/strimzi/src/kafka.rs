//! Kafka: a Cluster.

use std::collections::BTreeMap;

use crds::cluster::OPERATOR_KEYS;
use serde_json::{Map, Value};

use crate::authority::Authorities;
use crate::catalog::{Catalog, Scope};
use crate::config::{self, has_prefix};
use crate::fields::Fields;
use crate::node_pool::{self, Defaults, Pool};
use crate::object::{Id, Object};
use crate::output::Output;
use crate::security::{self, Security};
use crate::selectors::Selectors;
use crate::{inherit, listener, pod, tiered_storage};

/// Prefixes of the configs that Strimzi removes.
const IGNORED_PREFIXES: [&str; 20] = [
    "advertised.",
    "authorizer.",
    "broker.",
    "controller.",
    "cordoned.log.dirs",
    "host.name",
    "inter.broker.listener.name",
    "listener.",
    "listeners",
    "log.dir",
    "metadata.log.dir",
    "node.id",
    "password.",
    "port",
    "process.roles",
    "prometheus.metrics.reporter.",
    "sasl.",
    "security.",
    "ssl.",
    "super.user",
];
/// Prefixes of the configs among those that Strimzi keeps.
const IGNORED_EXCEPTIONS: [&str; 10] = [
    "broker.heartbeat.interval.ms",
    "broker.session.timeout.ms",
    "controller.quorum.election.",
    "controller.quorum.fetch.timeout.ms",
    "controller.socket.timeout.ms",
    "sasl.server.max.receive.size",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.protocol",
    "ssl.secure.random.implementation",
];
/// The configs that Strimzi keeps for a listener.
const LISTENER_LIMITS: [&str; 3] =
    [".connections.max.reauth.ms", ".max.connection.creation.rate", ".max.connections"];
/// Prefixes of the configs that affect clients or data in earlier versions of Kafka.
const REMOVED_FROM_KAFKA: [&str; 7] = [
    "delegation.token.master.key",
    "leader.imbalance.per.broker.percentage",
    "log.message.downconversion.enable",
    "log.message.timestamp.difference.max.ms",
    "offsets.commit.required.acks",
    "quota.consumer.default",
    "quota.producer.default",
];
/// Prefixes of the configs of Kafka's internals, with the reason why Vltava has none.
const INTERNALS: [(&[&str], &str); 5] = [
    (
        &["inter.broker.protocol.version", "log.message.format.version"],
        "the operator manages feature levels, and records have the current format",
    ),
    (&["reserved.broker.max.id", "zookeeper."], "Vltava does not use ZooKeeper"),
    (&["log.segment.delete.delay.ms"], "deleting a segment does not affect reads in progress"),
    (&["cruise.control."], "Vltava does not use Cruise Control"),
    (
        &[
            "background.threads",
            "delete.records.purgatory.",
            "fetch.purgatory.",
            "group.coordinator.threads",
            "log.cleaner.io.buffer.",
            "log.cleaner.threads",
            "num.io.threads",
            "num.network.threads",
            "num.recovery.threads.per.data.dir",
            "num.replica.alter.log.dirs.threads",
            "producer.purgatory.",
            "queued.max.requests",
            "replica.socket.receive.buffer.bytes",
            "socket.receive.buffer.bytes",
            "socket.send.buffer.bytes",
        ],
        "Vltava sizes its threads and buffers automatically",
    ),
];
const CRUISE_CONTROL_REPORTER: &str =
    "com.linkedin.kafka.cruisecontrol.metricsreporter.CruiseControlMetricsReporter";
const ZONE_LABEL: &str = "topology.kubernetes.io/zone";
const DEPRECATED_ZONE_LABEL: &str = "failure-domain.beta.kubernetes.io/zone";
const REPLICATION_FACTOR: &str = "default.replication.factor";
/// Number of brokers from which the operator replicates topics by default.
const REPLICATED_SIZE: usize = 3;

/// The facts about a converted Cluster that other kinds depend on.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) id: Id,
    pub(crate) security: Security,
    /// The `acls` of each of its KafkaUsers, or null.
    pub(crate) acls: BTreeMap<String, Value>,
    /// The prefix of the names of its KafkaUsers' Secrets.
    pub(crate) secret_prefix: String,
    /// Whether its listeners trust Strimzi's clients CA.
    pub(crate) trusts_clients_ca: bool,
    pub(crate) broker_count: usize,
    pub(crate) default_partitions: i64,
    /// The translation of its KafkaBridge.
    pub(crate) rest_proxy: Option<Output>,
}

impl Cluster {
    /// Returns the name of a KafkaUser's Secret.
    pub(crate) fn secret_name(&self, user: &str) -> String {
        format!("{}{user}", self.secret_prefix)
    }

    /// Returns whether `kafka` may refer to this cluster.
    pub(crate) fn is(&self, kafka: &Id) -> bool {
        self.id.name == kafka.name && self.id.may_be_in(kafka.namespace.as_deref())
    }
}

pub(crate) fn translate<'r>(
    object: &mut Object<'r>,
    mut pools: Vec<Object<'r>>,
    users: &[Object<'r>],
    selectors: &Selectors,
    catalog: &dyn Catalog,
) -> (Output, Cluster) {
    object.annotations.take("strimzi.io/kraft");
    let needs_pools = object.annotations.take("strimzi.io/node-pools") == Some("enabled".into());
    let labels = object.pod_labels(selectors);
    let secret_prefix = entity_operator(object.spec.map("entityOperator"));
    let authorities = Authorities::read(&mut object.spec, &object.id.name);
    let operations = operations(&mut object.spec);

    let mut kafka = object.spec.map("kafka");
    kafka.omit("version", "the Vltava release determines the Kafka version");
    kafka.omit("metadataVersion", "the operator manages feature levels");
    rack(&mut kafka);

    // The versions of Strimzi that support ZooKeeper use pools only on request.
    if !needs_pools && object.spec.has("zookeeper") && kafka.has("replicas") {
        for pool in pools.drain(..) {
            pool.omit("Strimzi ignores it too: its Kafka lacks strimzi.io/node-pools: enabled");
        }
    }
    let mut pools: Vec<_> = pools.into_iter().map(Pool::read).collect();
    if pools.is_empty() && !needs_pools && kafka.has("replicas") {
        pools.push(Pool::inline(&mut kafka));
    }
    for key in ["replicas", "storage"] {
        kafka.omit(key, "not used, because the node pools define the nodes");
    }
    let mut template = kafka.map("template");
    for key in ["bootstrapService", "brokersService"] {
        inherit::translate(object, &mut template, key);
    }
    node_pool::inherit_templates(object, &mut template, &mut pools);
    let defaults = Defaults::read(&mut kafka, &mut template);
    let common = pod::Common { labels, log_level: pod::log_level(&mut kafka) };
    let layout = node_pool::layout(pools, &defaults, &common, selectors, &kafka.location);
    let broker_count = layout.brokers.ids.len();

    let mut listeners =
        listener::translate(&mut kafka, &mut template, &object.id.name, &layout.brokers);
    authorities.apply(&mut listeners.specs, &object.id.name, &kafka.at("listeners"));
    let mut config = broker_config(kafka.map("config"), broker_count, catalog);
    let partitions = config.get("num.partitions").and_then(config::text);
    let default_partitions = partitions.and_then(|text| text.trim().parse().ok()).unwrap_or(1);

    let users: Vec<_> = users.iter().filter(|user| user.belongs_to(&object.id)).collect();
    let (security_spec, security) = security::translate(&mut kafka, &listeners, &users);
    config.extend(listeners.config);
    let authority = Output::default().with("secretName", authorities.cluster);
    let spec = layout
        .spec
        .with("config", config)
        .with("security", security_spec.with("authority", authority))
        .with("listeners", listeners.specs)
        .with("archive", tiered_storage::translate(&mut kafka, &object.id.name))
        .with("pod", layout.pod.merged(pod::workload(&mut kafka, &mut template)))
        .merged(operations);
    let acls = users
        .iter()
        .map(|user| (user.id.name.clone(), user.spec.peek("authorization")["acls"].clone()))
        .collect();
    let cluster = Cluster {
        id: object.id.clone(),
        security,
        acls,
        secret_prefix,
        trusts_clients_ca: authorities.clients.is_some(),
        broker_count,
        default_partitions,
        rest_proxy: None,
    };
    (spec, cluster)
}

fn broker_config(
    mut original: Fields<'_>,
    broker_count: usize,
    catalog: &dyn Catalog,
) -> Map<String, Value> {
    let is_ignored = |key: &str| {
        let is_limit = LISTENER_LIMITS.iter().any(|limit| key.ends_with(limit));
        has_prefix(key, &IGNORED_PREFIXES) && !has_prefix(key, &IGNORED_EXCEPTIONS) && !is_limit
    };
    original.omit_if(is_ignored, config::IGNORED_BY_STRIMZI);
    for (prefixes, reason) in INTERNALS {
        original.omit_if(|key| has_prefix(key, prefixes), reason);
    }
    if *original.peek("metric.reporters") == CRUISE_CONTROL_REPORTER {
        original.omit("metric.reporters", "Vltava does not use Cruise Control");
    }
    tiered_storage::omit_plugin_configs(&mut original);
    omit_unknown_keys(&mut original, catalog);
    let location = original.at(REPLICATION_FACTOR);
    let mut config = config::translate(original, |key, value| config_problem(key, value, catalog));
    if broker_count >= REPLICATED_SIZE && !config.contains_key(REPLICATION_FACTOR) {
        config.insert(REPLICATION_FACTOR.to_owned(), 1.into());
        location.note(
            "set to Kafka's default of 1; remove it to get 3 replicas and min.insync.replicas 2",
        );
    }
    config
}

/// Omits the keys that Kafka does not read either. Each one may be a misspelling.
fn omit_unknown_keys(config: &mut Fields<'_>, catalog: &dyn Catalog) {
    let is_unknown = |key: &&String| {
        config::property_problem(key, "").is_none()
            && !has_prefix(key, &REMOVED_FROM_KAFKA)
            && !catalog.is_broker_config(key)
    };
    for key in config.keys().iter().filter(is_unknown) {
        config.take(key);
        let hint = catalog.why_unsupported(Scope::Broker, key, "").unwrap_or_default();
        config.at(key).warning(format!("not copied, and Kafka ignores it too: {hint}"));
    }
}

fn config_problem(key: &str, value: &str, catalog: &dyn Catalog) -> Option<String> {
    if OPERATOR_KEYS.contains(&key) {
        Some(config::MANAGED.to_owned())
    } else if key.starts_with("listener.") {
        Some("the listener's name has no port in Vltava; set listener.name.NAME.KEY".into())
    } else if key == "principal.builder.class" {
        Some("the operator derives security configs from spec.security and spec.listeners".into())
    } else {
        config::property_problem(key, value)
            .or_else(|| catalog.why_unsupported(Scope::Broker, key, value))
    }
}

/// Returns the prefix of the names of users' Secrets.
fn entity_operator(mut operator: Fields<'_>) -> String {
    let mut user_operator = operator.map("userOperator");
    let secret_prefix = user_operator.string("secretPrefix").unwrap_or_default();
    for mut fields in [operator.map("topicOperator"), user_operator, operator] {
        fields.omit_if(
            |_| true,
            "one operator manages all resources; configure it in the Helm chart",
        );
    }
    secret_prefix
}

/// Translates Cruise Control and the maintenance windows.
fn operations(spec: &mut Fields<'_>) -> Output {
    let throttle =
        config::text(&spec.peek("cruiseControl")["config"]["default.replication.throttle"]);
    let bandwidth = throttle.and_then(|text| text.trim().parse::<u64>().ok()).filter(|n| *n > 0);
    spec.supersede(
        "cruiseControl",
        "scaling moves partitions automatically and a Rebalance on request, with fixed goals",
    );
    Output::default()
        .with("rebalance", Output::default().with("bandwidth", bandwidth.map(|n| n.to_string())))
        .with("maintenance", Output::default().with("windows", maintenance_windows(spec)))
}

fn maintenance_windows(spec: &mut Fields<'_>) -> Vec<String> {
    const DAY_OF_MONTH: usize = 3;
    let key = "maintenanceTimeWindows";
    let mut windows = Vec::new();
    for (index, window) in spec.strings(key).into_iter().enumerate() {
        match window.split_whitespace().nth(DAY_OF_MONTH) {
            Some(day) if !day.contains(['W', 'w']) => windows.push(window),
            _ => spec.at(key).index(index).untranslated(
                "expected a Quartz expression without W; add one to spec.maintenance.windows",
            ),
        }
    }
    windows
}

fn rack(kafka: &mut Fields<'_>) {
    let mut rack = kafka.map("rack");
    if rack.take_if("topologyKey", ZONE_LABEL) || rack.take_if("topologyKey", DEPRECATED_ZONE_LABEL)
    {
        rack.take_if("type", "topology-label");
    } else if !rack.keys().is_empty() {
        rack.reject_all(format!("the rack is always the node's label {ZONE_LABEL}"));
    }
}
