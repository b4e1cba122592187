//! The Java plugins of a KafkaConnect, and the choice between Vltava's workers and Kafka's.

use std::collections::BTreeMap;

use crds::connect::providers::allowed_paths_key;
use serde_json::Value;

use crate::catalog::{Catalog, Scope};
use crate::config::has_prefix;
use crate::fields::Fields;
use crate::output::Output;

const SOURCES: [&str; 3] = ["build", "image", "plugins"];
/// Parts of the names of the artifacts whose connectors are built in.
const BUILT_IN_ARTIFACTS: [&str; 4] = [
    "debezium-connector-jdbc",
    "debezium-connector-mariadb",
    "debezium-connector-mysql",
    "debezium-connector-postgres",
];
const JDBC_URLS: [&str; 3] = ["jdbc:mariadb:", "jdbc:mysql:", "jdbc:postgresql:"];

/// Kafka's workers, which accept what Strimzi's did.
pub(crate) struct JavaWorkers;

impl Catalog for JavaWorkers {
    fn why_unsupported(&self, _: Scope, key: &str, _: &str) -> Option<String> {
        ["admin.listeners", "connect.protocol"]
            .contains(&key)
            .then(|| crate::config::MANAGED.to_owned())
    }

    fn unsupported_options(&self, _: &BTreeMap<String, String>) -> Vec<(String, String)> {
        Vec::new()
    }

    fn has_class(&self, class: &str) -> bool {
        !class.starts_with("io.strimzi.") && !class.contains("FileStream")
    }

    fn runs_java(&self) -> bool {
        true
    }
}

/// Returns whether the value of a key is a converter, transformation or predicate.
pub(crate) fn is_class_key(key: &str) -> bool {
    matches!(
        key.split('.').collect::<Vec<_>>()[..],
        ["key" | "value" | "header", "converter"] | ["transforms" | "predicates", _, "type"]
    )
}

/// Returns whether `url` needs a JDBC driver that is not built in.
pub(crate) fn lacks_driver(url: &str) -> bool {
    url.trim().starts_with("jdbc:") && !has_prefix(url.trim(), &JDBC_URLS)
}

/// Returns whether a KafkaConnect needs its plugins. `connectors` has the specs of all its
/// connectors, or is empty if they are unknown.
pub(crate) fn is_needed(
    spec: &Fields<'_>,
    connectors: &[&Fields<'_>],
    catalog: &dyn Catalog,
) -> bool {
    let is_missing = |class: &Value| class.as_str().is_some_and(|class| !catalog.has_class(class));
    let uses_plugin = |spec: &Fields<'_>| {
        let mut config = spec.peek("config").as_object().into_iter().flatten();
        is_missing(spec.peek("class"))
            || config.any(|(key, value)| is_class_key(key) && is_missing(value))
            || spec.peek("config")["connection.url"].as_str().is_some_and(lacks_driver)
    };
    let lists = [&spec.peek("build")["plugins"], spec.peek("plugins")];
    let mut plugins = lists.into_iter().filter_map(Value::as_array).flatten();
    let may_use_plugin = connectors.is_empty() && !plugins.all(is_built_in);
    SOURCES.iter().any(|key| spec.has(key))
        && (may_use_plugin || uses_plugin(spec) || connectors.iter().copied().any(uses_plugin))
}

fn is_built_in(plugin: &Value) -> bool {
    let mut artifacts = plugin["artifacts"].as_array().into_iter().flatten().map(Value::to_string);
    artifacts.all(|text| BUILT_IN_ARTIFACTS.iter().any(|name| text.contains(name)))
}

/// Reports the plugins of workers that do not need them. `are_checked` tells whether the conversion
/// sees every class that is in use.
pub(crate) fn omit(spec: &mut Fields<'_>, are_checked: bool) {
    if !are_checked {
        spec.reject(
            "image",
            "its plugins are unknown; convert the KafkaConnectors too, or set runtime: kafka and \
             list the plugins in spec.plugins",
        );
    }
    for key in SOURCES {
        spec.supersede(key, "workers use built-in connectors instead of Java plugins");
    }
}

/// Returns the Connect's `runtime` and `plugins`.
pub(crate) fn translate(spec: &mut Fields<'_>) -> Output {
    spec.location.note("the plugins need Kafka's workers, so the Connect has runtime: kafka");
    report_unrestricted_providers(spec);
    spec.reject("image", "workers use Apache Kafka's image; list its plugins in spec.plugins");
    spec.reject("jvmOptions", "set KAFKA_HEAP_OPTS and KAFKA_OPTS in spec.pod.env");
    spec.supersede("version", "set spec.image to choose the version of Kafka");
    let mut build = spec.map("build");
    build.omit_if(|key| key != "plugins", "workers download their plugins, so no image is built");
    let mut output = Output::default().with("runtime", "kafka");
    for mut plugin in build.list("plugins").into_iter().chain(spec.list("plugins")) {
        plugin.require(&["name"]);
        let name = plugin.string("name").unwrap_or_default().replace('_', "-");
        for entry in plugin.list("artifacts").into_iter().filter_map(|it| artifact(&name, it)) {
            output.push("plugins", entry.into());
        }
    }
    output
}

/// Keeps Strimzi's default policy for client overrides if a connector has any.
pub(crate) fn keep_override_policy(spec: &mut Output, connectors: &[&Fields<'_>]) {
    let mut options =
        connectors.iter().filter_map(|spec| spec.peek("config").as_object()).flatten();
    if connectors.is_empty() || options.any(|(key, _)| key.contains(".override.")) {
        let policy = Output::default().with("connector.client.config.override.policy", "All");
        spec.add_missing("config", policy.into_entries());
    }
}

fn report_unrestricted_providers(spec: &Fields<'_>) {
    let config = spec.peek("config");
    for (key, class) in config.as_object().into_iter().flatten() {
        if let Some(paths) = class.as_str().and_then(|class| allowed_paths_key(key, class))
            && config[&paths].is_null()
        {
            let message = format!("copied, but Java workers with credentials also need {paths}");
            spec.at("config").key(key).untranslated(message);
        }
    }
}

fn artifact(name: &str, mut fields: Fields<'_>) -> Option<Output> {
    let entry = Output::default().with("name", name);
    let problem = match fields.string("type").as_deref() {
        Some("image") => {
            fields.reject("pullPolicy", "Kubernetes' default applies; pin the image with a digest");
            return Some(entry.with("image", fields.string("reference")));
        }
        Some("jar" | "tgz" | "zip") if fields.has("sha512sum") => {
            if !fields.take_if("insecure", false) {
                fields.reject("insecure", "workers always verify the server's certificate");
            }
            return Some(
                entry.with("url", fields.string("url")).with("sha512", fields.string("sha512sum")),
            );
        }
        Some("jar" | "tgz" | "zip") => {
            "a download needs a checksum; add sha512sum and convert again".to_owned()
        }
        Some("maven") => {
            let parts = ["group", "artifact", "version"]
                .map(|key| fields.peek(key).as_str().unwrap_or_default());
            format!(
                "workers do not resolve Maven dependencies; add {{name: {name}, maven: {}, repository: \
                 URL, sha256: CHECKSUM}} to spec.plugins, and an entry for each dependency",
                parts.join(":")
            )
        }
        _ => "workers download only JAR files and archives; mount other files with spec.configMaps"
            .to_owned(),
    };
    fields.reject_all(problem);
    None
}
