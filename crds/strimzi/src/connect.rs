//! KafkaConnect: a Connect. A KafkaMirrorMaker2 has the same workers.

use crds::connect::OPERATOR_KEYS;
use serde_json::{Map, Value, json};

use crate::catalog::{Catalog, Scope};
use crate::config::{self, has_prefix};
use crate::connector::report_missing_classes;
use crate::fields::Fields;
use crate::kafka::Cluster;
use crate::object::{Id, MAX_WORKLOAD_NAME_LENGTH, Object};
use crate::output::{Output, reference};
use crate::providers::Providers;
use crate::selectors::Selectors;
use crate::{access, bootstrap, inherit, java, pod};

const DEFAULT_REPLICAS: i64 = 3;
/// Strimzi's default group ID, and the prefix of its default topics.
const DEFAULT_GROUP: &str = "connect-cluster";
/// Kafka's default for the internal topics. The operator's is that of the brokers.
const DEFAULT_REPLICATION_FACTOR: usize = 3;
/// The v1 field, the prefix of the configs and the default suffix of each internal topic.
const TOPICS: [(&str, &str, &str); 3] = [
    ("configStorageTopic", "config.storage", "configs"),
    ("offsetStorageTopic", "offset.storage", "offsets"),
    ("statusStorageTopic", "status.storage", "status"),
];
/// The fields that describe the workers' cluster.
const CONNECTION_FIELDS: [&str; 8] = [
    "authentication",
    "bootstrapServers",
    "config",
    "configStorageTopic",
    "groupId",
    "offsetStorageTopic",
    "statusStorageTopic",
    "tls",
];
/// Prefixes of the configs that Strimzi removes.
const IGNORED_PREFIXES: [&str; 9] = [
    "bootstrap.servers",
    "consumer.interceptor.classes",
    "listeners",
    "plugin.path",
    "producer.interceptor.classes",
    "rest.",
    "sasl.",
    "security.",
    "ssl.",
];
/// TLS settings that neither operator sets.
const TLS_TUNING: [&str; 4] = [
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.protocol",
];
const SECURITY_PREFIXES: [&str; 3] = ["sasl.", "security.", "ssl."];
/// Configs with the values that workers always use.
const FIXED: [(&str, &str); 3] =
    [("producer.acks", "all"), ("producer.acks", "-1"), ("producer.enable.idempotence", "true")];
const USE_CONNECTORS: &str = "strimzi.io/use-connector-resources";
const EXTERNAL_CONFIGURATION_DIR: &str = "/opt/kafka/external-configuration";

/// The facts about a converted Connect that other kinds depend on.
#[derive(Debug)]
pub(crate) struct Connect {
    pub(crate) id: Id,
    /// Whether Strimzi ran its KafkaConnectors.
    pub(crate) ran_connectors: bool,
    /// Whether it has `runtime: kafka`.
    pub(crate) runs_java: bool,
    /// Whether its cluster is not a Kafka of its namespace.
    is_remote: bool,
    /// The permissions that Strimzi's workers had.
    pub(crate) access: Output,
    pub(crate) providers: Providers,
}

/// The other objects of a conversion.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) clusters: &'a [Cluster],
    pub(crate) selectors: &'a Selectors,
    pub(crate) catalog: &'a dyn Catalog,
}

/// Translates a KafkaConnect. `connectors` has the specs of its KafkaConnectors in the input.
pub(crate) fn translate(
    object: &mut Object<'_>,
    connectors: &[&Fields<'_>],
    context: &Context<'_>,
) -> (Output, Connect) {
    let ran_connectors = object.annotations.string(USE_CONNECTORS).as_deref() == Some("true");
    let connectors = if ran_connectors { connectors } else { &[] };
    let mut context = *context;
    let mut runtime = Output::default();
    if java::is_needed(&object.spec, connectors, context.catalog) {
        runtime = java::translate(&mut object.spec);
        context.catalog = &java::JavaWorkers;
    } else {
        java::omit(&mut object.spec, !connectors.is_empty());
    }
    let mut connection = object.spec.split(&CONNECTION_FIELDS);
    let (mut spec, connect) = workers(object, &mut connection, DEFAULT_GROUP, &context);
    if connect.runs_java {
        java::keep_override_policy(&mut spec, connectors);
    }
    connection.string("bootstrapServers");
    for key in ["tls", "authentication"] {
        if connect.is_remote {
            connection.reject(key, "put this in the Secret of the RemoteCluster's secretRef");
        } else {
            connection.omit(key, "the operator creates a User for the workers, which use TLS");
        }
    }
    let api = format!(
        "the REST API is at {}-connect:8083, and on a Cluster needs HTTPS and a User",
        object.id.name
    );
    if ran_connectors {
        object.location.note(api);
    } else {
        spec.set("access", connect.access.clone());
        object.location.untranslated(format!(
            "{api}; connectors created over REST are not checked, so declare them as Connectors"
        ));
    }
    (spec.merged(runtime), Connect { ran_connectors, ..connect })
}

/// Translates a group of workers. Of their `connection`, the caller takes the address, `tls` and
/// `authentication`.
pub(crate) fn workers<'r>(
    object: &mut Object<'r>,
    connection: &mut Fields<'r>,
    default_group: &str,
    context: &Context<'_>,
) -> (Output, Connect) {
    connection.require(&["bootstrapServers"]);
    let servers = connection.peek("bootstrapServers").as_str().unwrap_or_default();
    let kafka = bootstrap::local_kafka(servers, &object.id);
    let cluster = kafka.as_ref().and_then(|kafka| context.clusters.iter().find(|it| it.is(kafka)));
    let cluster_name = match &kafka {
        Some(kafka) => kafka.name.clone(),
        None => remote_cluster(object, connection),
    };
    if kafka.is_some() && cluster.is_none() {
        connection.at("bootstrapServers").note(format!(
            "the Kafka {cluster_name} is not in the input; create a Cluster or a RemoteCluster \
             with its name"
        ));
    }
    let authentication = connection.peek("authentication");
    let access = cluster.map_or_default(|it| access::of_client(it, authentication));
    if cluster.is_some() && access.is_empty() {
        connection.at("authentication").warning(
            "the workers' permissions cannot be copied; a Connector whose config does not show its \
             topics is stalled until you list them in spec.access",
        );
    }

    let mut providers = Providers::new(&object.id, context.clusters);
    let mut original = connection.map("config");
    let group = format!(
        "the workers' group is always connect-{}, on which no connector's offsets depend",
        object.id.name
    );
    connection.supersede("groupId", group.as_str());
    original.supersede("group.id", group);
    let mut config = topics(connection, &mut original, default_group, cluster);
    config.extend(worker_config(original, &mut providers, context.catalog));

    let labels = object.pod_labels(context.selectors);
    let mut template = object.spec.map("template");
    template
        .omit("deployment", "Strimzi ignores this template, because workers have no Deployment");
    for key in ["apiService", "headlessService", "podSet"] {
        inherit::translate(object, &mut template, key);
    }
    let spec = &mut object.spec;
    spec.omit("version", "the Vltava release determines the Connect version");
    spec.reject("rack", "the operator does not set client.rack");
    let mut pod = pod::of_workers(spec, template, "connectContainer", labels);
    add_external_configuration(&mut pod, spec, &providers);
    let output = Output::default()
        .with("clusterRef", reference(&cluster_name))
        .with("replicas", spec.integer("replicas").unwrap_or(DEFAULT_REPLICAS))
        .with("config", config)
        .with("resources", pod::resources(spec))
        .with("pod", pod);
    let id = object.id.clone();
    let is_remote = kafka.is_none();
    let runs_java = context.catalog.runs_java();
    (output, Connect { id, ran_connectors: true, runs_java, is_remote, access, providers })
}

/// Returns the name of the workers' RemoteCluster, and adds it if it needs no Secret.
fn remote_cluster(object: &mut Object<'_>, connection: &Fields<'_>) -> String {
    let name = format!("{}-kafka", object.id.name);
    let servers = connection.peek("bootstrapServers").as_str().unwrap_or_default().trim();
    let is_open = !connection.has("tls") && !connection.has("authentication");
    if is_open && bootstrap::is_address_list(servers) && name.len() <= MAX_WORKLOAD_NAME_LENGTH {
        let spec = Output::default().with("bootstrap", servers);
        object.add_resource("RemoteCluster", &name, Map::new(), spec);
    } else {
        connection.at("bootstrapServers").untranslated(format!(
            "not the Service of a Kafka in this namespace; create the RemoteCluster {name} with \
             this address in spec.bootstrap, or change spec.clusterRef"
        ));
    }
    name
}

/// Configures the internal topics explicitly, because Vltava's names would lose the source offsets.
fn topics(
    connection: &mut Fields<'_>,
    config: &mut Fields<'_>,
    default_group: &str,
    cluster: Option<&Cluster>,
) -> Map<String, Value> {
    connection.location.note(
        "the internal topics keep their names, so copying them preserves connectors and source \
         offsets; never let Strimzi's and Vltava's workers use the same topics concurrently",
    );
    let brokers = cluster.map_or(usize::MAX, |cluster| cluster.broker_count);
    let mut topics = Map::new();
    for (field, prefix, suffix) in TOPICS {
        let key = format!("{prefix}.topic");
        let name = connection.string(field).or_else(|| config.string(&key));
        let name = name.unwrap_or_else(|| format!("{default_group}-{suffix}"));
        config.omit(&key, format!("not used, because {field} is set"));
        topics.insert(key, name.into());
        let replicas = brokers.min(DEFAULT_REPLICATION_FACTOR);
        topics.insert(format!("{prefix}.replication.factor"), replicas.into());
    }
    topics
}

fn worker_config(
    mut original: Fields<'_>,
    providers: &mut Providers,
    catalog: &dyn Catalog,
) -> Map<String, Value> {
    let is_ignored = |key: &str| has_prefix(key, &IGNORED_PREFIXES) && !TLS_TUNING.contains(&key);
    original.omit_if(is_ignored, config::IGNORED_BY_STRIMZI);
    original.omit("config.storage.partitions", "this topic always has one partition, as in Kafka");
    original.omit("offset.storage.file.filename", "only a standalone worker reads it, as in Kafka");
    for (key, value) in FIXED {
        if config::text(original.peek(key)).as_deref() == Some(value) {
            original.omit(key, "workers always use this value");
        }
    }
    let location = original.location.clone();
    let mut config = providers.read(&mut original, catalog);
    config.extend(config::translate(original, |key, value| config_problem(key, value, catalog)));
    providers.rewrite(&mut config, &location);
    report_missing_classes(&config, &location, catalog);
    config
}

fn config_problem(key: &str, value: &str, catalog: &dyn Catalog) -> Option<String> {
    let client_key = ["admin.", "consumer.", "producer."].iter().find_map(|c| key.strip_prefix(c));
    let is_security = |key: &str| has_prefix(key, &SECURITY_PREFIXES) && !TLS_TUNING.contains(&key);
    if OPERATOR_KEYS.contains(&key) {
        Some(config::MANAGED.to_owned())
    } else if client_key.is_some_and(is_security) {
        Some("the operator configures TLS and authentication for the workers' clients".to_owned())
    } else {
        config::property_problem(key, value)
            .or_else(|| catalog.why_unsupported(Scope::Worker, key, value))
    }
}

fn add_external_configuration(settings: &mut Output, spec: &mut Fields<'_>, providers: &Providers) {
    let mut external = spec.map("externalConfiguration");
    for variable in pod::env(&mut external) {
        settings.push("env", variable);
    }
    for mut volume in external.list("volumes") {
        volume.require(&["name"]);
        let directory = volume.string("name").unwrap_or_default();
        let name = format!("external-{}", directory.replace(['.', '_'], "-").to_lowercase());
        let path = format!("{EXTERNAL_CONFIGURATION_DIR}/{directory}");
        settings.push("volumeMounts", json!({"name": name, "mountPath": path}));
        let secret = volume.peek("secret")["secretName"].as_str();
        let source = match secret.and_then(|secret| providers.authority(secret)) {
            Some(config_map) => {
                volume.supersede("secret", format!("becomes the ConfigMap {config_map}"));
                Output::default().with("configMap", reference(&config_map))
            }
            None => Output::default()
                .with("secret", volume.take("secret"))
                .with("configMap", volume.take("configMap")),
        };
        settings.push("volumes", Output::default().with("name", name).merged(source).into());
    }
}
