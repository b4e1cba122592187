//! KafkaConnect: a Connect.

use crds::cluster::security::SecurityMode;
use crds::connect::OPERATOR_KEYS;
use serde_json::{Map, Value, json};

use crate::catalog::{Catalog, Scope};
use crate::config::{self, has_prefix};
use crate::connector::report_missing_classes;
use crate::fields::Fields;
use crate::kafka::Cluster;
use crate::object::{Id, Object, is_name};
use crate::output::{Output, reference};
use crate::pod;

const DEFAULT_REPLICAS: i64 = 3;
/// Strimzi's default group ID, and the prefix of its default topics.
const DEFAULT_GROUP: &str = "connect-cluster";
/// The v1 field, the config and the default suffix of each internal topic.
const TOPICS: [(&str, &str, &str); 3] = [
    ("configStorageTopic", "config.storage.topic", "configs"),
    ("offsetStorageTopic", "offset.storage.topic", "offsets"),
    ("statusStorageTopic", "status.storage.topic", "status"),
];
const IGNORED_PREFIXES: [&str; 6] =
    ["listeners", "plugin.path", "rest.", "sasl.", "security.", "ssl."];
/// TLS settings that neither operator sets.
const TLS_TUNING: [&str; 4] = [
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.protocol",
];
const SECURITY_PREFIXES: [&str; 3] = ["sasl.", "security.", "ssl."];
const PROVIDERS: &str = "config.providers";
const USE_CONNECTORS: &str = "strimzi.io/use-connector-resources";
const EXTERNAL_CONFIGURATION_DIR: &str = "/opt/kafka/external-configuration";

/// The facts about a converted Connect that other kinds depend on.
#[derive(Debug)]
pub(crate) struct Connect {
    pub(crate) id: Id,
    /// Whether Strimzi ran its KafkaConnectors.
    pub(crate) ran_connectors: bool,
    /// Names of the config providers that could not be translated.
    pub(crate) removed_providers: Vec<String>,
}

pub(crate) fn translate(
    object: &mut Object<'_>,
    clusters: &[Cluster],
    catalog: &dyn Catalog,
) -> (Output, Connect) {
    let ran_connectors = object.annotations.string(USE_CONNECTORS).as_deref() == Some("true");
    if !ran_connectors {
        object.location.note(
            "connectors created over REST are not converted; declare them as Connectors, or list \
             their topics in spec.access",
        );
    }
    let spec = &mut object.spec;
    spec.omit("version", "the Vltava release determines the Connect version");
    spec.reject("rack", "the operator does not set client.rack");
    let cluster = cluster(spec, &object.id, clusters);

    let mut original = spec.map("config");
    group(spec, &mut original, &object.id.name);
    let mut config = topics(spec, &mut original);
    let removed_providers = remove_java_providers(&mut original, &mut config, catalog);
    report_missing_classes(&original, catalog);
    config.extend(config::translate(original, |key, value| config_problem(key, value, catalog)));

    let output = Output::default()
        .with("clusterRef", reference(&cluster))
        .with("replicas", spec.integer("replicas").unwrap_or(DEFAULT_REPLICAS))
        .with("config", config)
        .with("resources", pod::resources(spec))
        .with("pod", pod_settings(spec));
    (output, Connect { id: object.id.clone(), ran_connectors, removed_providers })
}

/// Returns the name for `clusterRef`, and takes the connection settings.
fn cluster(spec: &mut Fields<'_>, connect: &Id, clusters: &[Cluster]) -> String {
    spec.require(&["bootstrapServers"]);
    let location = spec.at("bootstrapServers");
    let servers = spec.string("bootstrapServers").unwrap_or_default();
    let mut services = servers.split(',').map(strimzi_service);
    let first = services.next().flatten();
    let service = first.filter(|first| services.all(|other| other == Some(*first)));
    let Some((name, namespace)) = service.filter(|(_, namespace)| connect.may_be_in(*namespace))
    else {
        let name = format!("{}-kafka", connect.name);
        location.untranslated(format!(
            "not the Service of a Kafka in this namespace; create the RemoteCluster {name} with \
             this address in spec.bootstrap, or change spec.clusterRef"
        ));
        for key in ["tls", "authentication"] {
            spec.reject(key, "put these settings in the Secret of the RemoteCluster's secretRef");
        }
        return name;
    };
    let namespace = namespace.or(connect.namespace.as_deref());
    match clusters.iter().find(|kafka| kafka.id.name == name && kafka.id.may_be_in(namespace)) {
        Some(cluster) if cluster.mode == SecurityMode::Disabled => {
            spec.reject("tls", "the Cluster's security is disabled, so the workers use plaintext");
        }
        Some(_) => {}
        None => location.note(format!(
            "the Kafka {name} is not in the input; create a Cluster or a RemoteCluster with its name"
        )),
    }
    spec.omit("tls", "on a secured Cluster, the operator configures TLS");
    spec.omit(
        "authentication",
        "the operator creates a User for the workers, with permissions derived from the Connectors",
    );
    name.to_owned()
}

/// Returns the cluster and namespace of an address such as `NAME-kafka-bootstrap.NAMESPACE.svc:9092`.
fn strimzi_service(address: &str) -> Option<(&str, Option<&str>)> {
    let host = address.rsplit("://").next()?.trim().split(':').next()?;
    let mut labels = host.split('.');
    let service = labels.next()?;
    let suffixes = ["-kafka-bootstrap", "-kafka-brokers"];
    let name = suffixes.into_iter().find_map(|suffix| service.strip_suffix(suffix))?;
    let namespace = labels.next();
    (is_name(name) && labels.next().is_none_or(|label| label == "svc")).then_some((name, namespace))
}

fn group<'r>(spec: &mut Fields<'r>, config: &mut Fields<'r>, name: &str) {
    let group = format!("connect-{name}");
    let message = format!(
        "the workers' group is always {group}; connector offsets do not depend on it, but ACLs and \
         transactional IDs do"
    );
    for (fields, key) in [(spec, "groupId"), (config, "group.id")] {
        fields.take_if(key, group.as_str());
        fields.reject(key, message.as_str());
    }
}

/// Names the internal topics explicitly, because Vltava's defaults would lose the source offsets.
fn topics(spec: &mut Fields<'_>, config: &mut Fields<'_>) -> Map<String, Value> {
    spec.location.note(
        "the internal topics keep their names, so copying them preserves connectors and source \
         offsets; never let Strimzi's and Vltava's workers use the same topics concurrently",
    );
    let mut topics = Map::new();
    for (field, key, suffix) in TOPICS {
        let name = spec.string(field).or_else(|| config.string(key));
        let name = name.unwrap_or_else(|| format!("{DEFAULT_GROUP}-{suffix}"));
        config.omit(key, format!("not used, because spec.{field} is set"));
        topics.insert(key.to_owned(), name.into());
    }
    topics
}

/// Removes the config providers that workers lack, since they would not start, and returns their
/// names.
fn remove_java_providers(
    original: &mut Fields<'_>,
    translated: &mut Map<String, Value>,
    catalog: &dyn Catalog,
) -> Vec<String> {
    let Some(listed) = config::text(original.peek(PROVIDERS)) else { return Vec::new() };
    original.take(PROVIDERS);
    let names = listed.split(',').map(str::trim).filter(|name| !name.is_empty());
    let (kept, removed): (Vec<_>, Vec<_>) = names.map(str::to_owned).partition(|name| {
        let class = original.peek(&format!("{PROVIDERS}.{name}.class")).as_str();
        class.is_some_and(|class| catalog.has_class(class))
    });
    for name in &removed {
        original.at(PROVIDERS).untranslated(format!(
            "workers lack the class of the provider {name}; list Secrets in spec.secrets, and \
             refer to them as ${{dir:/mnt/secrets/NAME:KEY}}"
        ));
        let prefix = format!("{PROVIDERS}.{name}.");
        for key in original.keys().iter().filter(|key| key.starts_with(&prefix)) {
            original.reject(key, format!("the provider {name} is not translated"));
        }
    }
    if !kept.is_empty() {
        translated.insert(PROVIDERS.to_owned(), kept.join(",").into());
    }
    removed
}

fn config_problem(key: &str, value: &str, catalog: &dyn Catalog) -> Option<String> {
    let client_key = ["admin.", "consumer.", "producer."].iter().find_map(|c| key.strip_prefix(c));
    let is_security = |key: &str| has_prefix(key, &SECURITY_PREFIXES) && !TLS_TUNING.contains(&key);
    if OPERATOR_KEYS.contains(&key) {
        Some(config::MANAGED.to_owned())
    } else if client_key.is_some_and(is_security) {
        Some("the operator configures TLS and authentication for the workers' clients".to_owned())
    } else if has_prefix(key, &IGNORED_PREFIXES) && !TLS_TUNING.contains(&key) {
        Some(config::IGNORED_BY_STRIMZI.to_owned())
    } else {
        config::property_problem(key, value)
            .or_else(|| catalog.why_unsupported(Scope::Worker, key, value))
    }
}

fn pod_settings(spec: &mut Fields<'_>) -> Output {
    let mut template = spec.map("template");
    let mut settings = pod::pod(&mut template)
        .unwrap_or_default()
        .merged(pod::container(&mut template, "connectContainer").unwrap_or_default())
        .merged(pod::service_account(&mut template));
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
        let source = Output::default()
            .with("name", name)
            .with("secret", volume.take("secret"))
            .with("configMap", volume.take("configMap"));
        settings.push("volumes", source.into());
    }
    settings
}
