//! Pod and container templates, and compute resources.

use std::path::Path;

use crds::connect::{CONFIG_MAPS_DIR, SECRETS_DIR};
use serde_json::{Map, Value};

use crate::config::has_prefix;
use crate::fields::Fields;
use crate::output::Output;

/// Fields of a pod template with the same name and form in `spec.pod`.
const COPIED: [&str; 7] = [
    "dnsConfig",
    "hostAliases",
    "imagePullSecrets",
    "priorityClassName",
    "schedulerName",
    "securityContext",
    "tolerations",
];
const JAVA_VARIABLES: [&str; 8] = [
    "JAVA_",
    "JDK_",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_",
    "KAFKA_JVM_",
    "KAFKA_LOG4J_",
    "KAFKA_OPTS",
    "STRIMZI_",
];

// The operator rejects these in `spec.pod`; see its module `workload::settings::reserved`.
const RESERVED_KEYS: [&str; 4] = [
    "app.kubernetes.io/component",
    "app.kubernetes.io/managed-by",
    "app.kubernetes.io/name",
    "topology.kubernetes.io/zone",
];
const RESERVED_VARIABLES: [&str; 3] = ["HOST_IP", "POD_NAME", "POD_NAMESPACE"];
const RESERVED_VOLUMES: [&str; 9] =
    ["config", "data", "identity-token", "login", "pod", "resources", "state", "tls", "tmp"];
const NUMBERED_VOLUMES: [&str; 3] = ["config-map-", "log-dir-", "secret-"];

/// Translates `template.pod`, if present.
pub(crate) fn pod(template: &mut Fields<'_>) -> Option<Output> {
    let mut pod = template.optional_map("pod")?;
    let mut output = Output::default();
    let mut metadata = pod.map("metadata");
    for field in ["labels", "annotations"] {
        let mut entries = metadata.map(field);
        let is_reserved =
            |key: &&String| RESERVED_KEYS.contains(&key.as_str()) || key.starts_with("vltava.dev/");
        for key in entries.keys().iter().filter(is_reserved) {
            entries.reject(key, "the operator sets this key on its pods");
        }
        output.set(field, entries.into_strings());
    }
    for field in ["affinity", "topologySpreadConstraints"] {
        if pod.peek(field).to_string().contains("\"strimzi.io/") {
            pod.at(field).untranslated(
                "copied, but Vltava's pods have no strimzi.io labels; select a label that you set \
                 in spec.pod.labels",
            );
        }
        output.set(field, pod.take(field));
    }
    for field in COPIED {
        output.set(field, pod.take(field));
    }
    let grace = "terminationGracePeriodSeconds";
    if pod.peek(grace) == 0 {
        pod.reject(grace, "the minimum is 1 second");
    }
    output.set(grace, pod.integer(grace));
    output.set("volumes", pod.list("volumes").into_iter().map(volume).collect::<Vec<_>>());
    Some(output)
}

/// Translates the template of the main container, if present.
pub(crate) fn container(template: &mut Fields<'_>, key: &str) -> Option<Output> {
    let mut container = template.optional_map(key)?;
    let mounts: Vec<_> = container.list("volumeMounts").into_iter().filter_map(mount).collect();
    let output = Output::default()
        .with("env", env(&mut container))
        .with("volumeMounts", mounts)
        .with("containerSecurityContext", container.take("securityContext"));
    Some(output)
}

/// Translates `template.serviceAccount`.
pub(crate) fn service_account(template: &mut Fields<'_>) -> Output {
    let mut account = template.map("serviceAccount");
    let annotations = account.map("metadata").map("annotations").into_strings();
    if !annotations.is_empty() {
        account
            .location
            .note("the ServiceAccount has a new name; update cloud roles that trust it");
    }
    Output::default().with("serviceAccount", Output::default().with("annotations", annotations))
}

/// Translates the list `env`.
pub(crate) fn env(parent: &mut Fields<'_>) -> Vec<Value> {
    let translate = |variable: Fields<'_>| {
        let name = variable.peek("name").as_str().unwrap_or_default();
        if has_prefix(name, &JAVA_VARIABLES) {
            variable.reject_all("only Strimzi's Java processes read this variable");
        } else if RESERVED_VARIABLES.contains(&name) || name.starts_with("VLTAVA_") {
            variable.reject_all("the operator sets this variable");
        } else {
            return Some(variable.into_entries().into());
        }
        None
    };
    parent.list("env").into_iter().filter_map(translate).collect()
}

/// Translates the field `resources`, if present.
pub(crate) fn resources(parent: &mut Fields<'_>) -> Option<Output> {
    let mut resources = parent.optional_map("resources")?;
    let output = Output::default()
        .with("requests", resources.map("requests").into_entries())
        .with("limits", resources.map("limits").into_entries());
    Some(output).filter(|output| !output.is_empty())
}

/// Returns a name for a volume that the operator does not use.
fn volume_name(name: &str) -> String {
    let is_numbered = |prefix| name.strip_prefix(prefix).is_some_and(|n| n.parse::<u8>().is_ok());
    if RESERVED_VOLUMES.contains(&name) || NUMBERED_VOLUMES.into_iter().any(is_numbered) {
        format!("extra-{name}")
    } else {
        name.to_owned()
    }
}

/// Copies a volume or a mount.
fn volume(mut fields: Fields<'_>) -> Value {
    fields.require(&["name"]);
    let name = volume_name(&fields.string("name").unwrap_or_default());
    let mut entries = Map::from_iter([("name".to_owned(), name.into())]);
    entries.extend(fields.into_entries());
    entries.into()
}

fn mount(mount: Fields<'_>) -> Option<Value> {
    let path = Path::new(mount.peek("mountPath").as_str().unwrap_or_default());
    if let Some(dir) = [SECRETS_DIR, CONFIG_MAPS_DIR].into_iter().find(|dir| path.starts_with(dir))
    {
        mount.reject_all(format!(
            "the operator reserves {dir}; choose another path, or use spec.secrets or \
             spec.configMaps of a Connect"
        ));
        return None;
    }
    Some(volume(mount))
}
