//! KafkaConnector: a Connector.

use std::collections::BTreeMap;

use crds::connector::OPERATOR_KEYS;

use crate::catalog::Catalog;
use crate::config;
use crate::connect::Connect;
use crate::fields::Fields;
use crate::object::Object;
use crate::output::{Output, reference};

/// Config providers that Strimzi defines in every worker.
const STRIMZI_PROVIDERS: [&str; 4] = ["strimzidir", "strimzienv", "strimzifile", "strimzisecrets"];
/// The usual names of the providers that read the Kubernetes API.
const KUBERNETES_PROVIDERS: [&str; 2] = ["configmaps", "secrets"];

pub(crate) fn translate(
    object: &mut Object<'_>,
    connects: &[Connect],
    catalog: &dyn Catalog,
) -> Output {
    let connect = object.find_parent(connects, |connect| &connect.id);
    if connect.is_some_and(|connect| !connect.ran_connectors) {
        object.location.note(
            "Vltava runs this connector, although Strimzi ignores it without the annotation \
             strimzi.io/use-connector-resources on its KafkaConnect",
        );
    }
    let spec = &mut object.spec;
    if let Some(mut restart) = spec.optional_map("autoRestart") {
        if restart.boolean("enabled").unwrap_or(true) {
            object.added_annotations.insert("vltava.dev/auto-restart".to_owned(), "true".into());
        }
        restart.reject("maxRestarts", "restarts continue indefinitely, with a backoff");
    }
    spec.reject("version", "each built-in connector has one version");
    spec.require(&["class"]);
    let class = spec.string("class").unwrap_or_default();
    if !class.is_empty() && !catalog.has_class(&class) {
        spec.at("class").untranslated(
            "copied, but workers lack this class and cannot load Java plugins; use a built-in \
             connector, or keep this one on Kafka Connect",
        );
    } else if class.contains("FileStream") {
        spec.at("class").note("the files of Strimzi's pods are not copied to the workers");
    }
    let is_paused = spec.boolean("pause") == Some(true);
    let state = spec.string("state").or(is_paused.then(|| "paused".to_owned()));

    let mut config = spec.map("config");
    let mut tasks = spec.integer("tasksMax");
    if tasks.is_none() {
        tasks = config::text(config.peek("tasks.max")).and_then(|text| text.trim().parse().ok());
        if tasks.is_some() {
            config.take("tasks.max");
        }
    }
    config.take_if("name", object.id.name.as_str());
    config.take_if("connector.class", class.as_str());
    report_missing_classes(&config, catalog);
    report_unsupported_values(&config, &class, connect, catalog);
    let problem = |key: &str, _: &str| {
        let message = "the Connector's name, class and tasksMax set this config";
        OPERATOR_KEYS.contains(&key).then(|| message.to_owned())
    };
    Output::default()
        .with("connectRef", reference(&object.parent))
        .with("class", class)
        .with("tasksMax", tasks)
        .with("state", state)
        .with("config", config::translate(config, problem))
}

/// Reports converters, transformations and predicates that workers lack. They stay in the config,
/// because running without them would write different records.
pub(crate) fn report_missing_classes(config: &Fields<'_>, catalog: &dyn Catalog) {
    for key in config.keys() {
        let is_class = matches!(
            key.split('.').collect::<Vec<_>>()[..],
            ["key" | "value" | "header", "converter"] | ["transforms" | "predicates", _, "type"]
        );
        if is_class && config.peek(&key).as_str().is_some_and(|class| !catalog.has_class(class)) {
            config.at(&key).untranslated("copied, but workers lack this class; use a built-in one");
        }
    }
}

/// Reports values that the connector would reject. They stay in the config, so that it does not
/// run with defaults instead.
fn report_unsupported_values(
    config: &Fields<'_>,
    class: &str,
    connect: Option<&Connect>,
    catalog: &dyn Catalog,
) {
    let mut missing = STRIMZI_PROVIDERS.to_vec();
    match connect {
        Some(connect) => missing.extend(connect.removed_providers.iter().map(String::as_str)),
        None => missing.extend(KUBERNETES_PROVIDERS),
    }
    let text = |key: String| config::text(config.peek(&key)).map(|value| (key, value));
    let mut options: BTreeMap<_, _> = config.keys().into_iter().filter_map(text).collect();
    for (key, value) in &options {
        if let Some(name) = missing.iter().find(|name| value.contains(&format!("${{{name}:"))) {
            config.at(key).untranslated(format!(
                "copied, but workers lack the provider {name}; list the Secret in the Connect's \
                 spec.secrets, and refer to it as ${{dir:/mnt/secrets/NAME:KEY}}"
            ));
        }
    }
    options.insert("connector.class".to_owned(), class.to_owned());
    for (key, reason) in catalog.unsupported_options(&options) {
        config.at(&key).untranslated(format!("copied, but {reason}"));
    }
}
