//! KafkaConnector: a Connector.

use std::collections::BTreeMap;

use crds::connector::OPERATOR_KEYS;
use serde_json::{Map, Value};

use crate::catalog::Catalog;
use crate::config::{self, has_prefix};
use crate::connect::Connect;
use crate::fields::Fields;
use crate::java::{self, JavaWorkers};
use crate::object::Object;
use crate::output::{Output, reference};
use crate::providers::Providers;
use crate::report::Location;

/// Options that do not affect the records: the prefix of the classes that have them, the prefixes
/// of their keys, and the reason why the built-in connector has none.
const INTERNALS: [(&str, &[&str], &str); 3] = [
    (
        "io.debezium.connector.",
        &[
            "database.history.consumer.",
            "database.history.kafka.",
            "database.history.producer.",
            "schema.history.internal.consumer.",
            "schema.history.internal.kafka.",
            "schema.history.internal.producer.",
        ],
        "the built-in connector needs no schema history",
    ),
    (
        "io.debezium.connector.",
        &["max.queue.size", "poll.interval.ms", "snapshot.fetch.size"],
        "the built-in connector has no such buffer",
    ),
    (
        "io.confluent.connect.s3.S3SinkConnector",
        &[
            "s3.part.retries",
            "s3.part.size",
            "s3.retry.backoff.ms",
            "schema.generator.class",
            "storage.class",
        ],
        "the built-in connector has its own S3 client",
    ),
];

pub(crate) fn translate(
    object: &mut Object<'_>,
    connects: &mut [Connect],
    catalog: &dyn Catalog,
) -> Output {
    let parent = object.find_parent(connects, |connect| &connect.id).map(|it| it.id.clone());
    let connect = connects.iter_mut().find(|connect| Some(&connect.id) == parent.as_ref());
    if connect.as_ref().is_some_and(|connect| !connect.ran_connectors) {
        object.location.untranslated(
            "Vltava runs this connector, although Strimzi ignores it without the annotation \
             strimzi.io/use-connector-resources on its KafkaConnect",
        );
    }
    let runs_java = connect.as_ref().is_some_and(|connect| connect.runs_java);
    let catalog: &dyn Catalog = if runs_java { &JavaWorkers } else { catalog };
    let access = connect.as_ref().map(|connect| connect.access.clone());
    let spec = &mut object.spec;
    spec.require(&["class"]);
    let class = spec.string("class").unwrap_or_default();
    if !class.is_empty() && !catalog.has_class(&class) {
        spec.at("class").untranslated(
            "copied, but this class is not built in; give the Connect runtime: kafka, and list the \
             plugin in its spec.plugins",
        );
    } else if class.contains("FileStream") {
        spec.at("class").note("the files of Strimzi's pods are not copied to the workers");
    }
    let mut unknown = Providers::unknown();
    let providers = connect.map_or(&mut unknown, |connect| &mut connect.providers);
    let (settings, annotations) = settings(spec, &class, Map::new(), providers, catalog);
    object.added_annotations.extend(annotations);
    Output::default()
        .with("connectRef", reference(&object.parent))
        .merged(settings)
        .with("access", access)
}

/// Translates the fields that a KafkaConnector shares with the connectors of a KafkaMirrorMaker2.
/// `config` has the defaults of its options. Returns the Connector's fields and annotations.
pub(crate) fn settings(
    spec: &mut Fields<'_>,
    class: &str,
    mut config: Map<String, Value>,
    providers: &mut Providers,
    catalog: &dyn Catalog,
) -> (Output, Map<String, Value>) {
    let mut annotations = Map::new();
    if let Some(mut restart) = spec.optional_map("autoRestart") {
        if restart.boolean("enabled").unwrap_or(true) {
            annotations.insert("vltava.dev/auto-restart".to_owned(), "true".into());
        }
        restart.reject("maxRestarts", "restarts continue indefinitely, with a backoff");
    }
    if catalog.runs_java() {
        config.extend(
            spec.string("version").map(|it| ("connector.plugin.version".to_owned(), it.into())),
        );
    }
    spec.omit("version", "each built-in connector has one version");
    let is_paused = spec.boolean("pause") == Some(true);
    let state = spec.string("state").or(is_paused.then(|| "paused".to_owned()));

    let mut original = spec.map("config");
    let mut tasks = spec.integer("tasksMax");
    if tasks.is_none() {
        tasks = config::text(original.peek("tasks.max")).and_then(|text| text.trim().parse().ok());
        if tasks.is_some() {
            original.take("tasks.max");
        }
    }
    original
        .omit_if(|key| OPERATOR_KEYS.contains(&key), "name, class and tasksMax set this config");
    for (classes, keys, reason) in INTERNALS.into_iter().filter(|_| !catalog.runs_java()) {
        original.omit_if(|key| class.starts_with(classes) && has_prefix(key, keys), reason);
    }
    let location = original.location.clone();
    config.extend(config::translate(original, |_, _| None));
    providers.rewrite(&mut config, &location);
    report_missing_classes(&config, &location, catalog);
    report_unsupported_values(&config, class, &location, catalog);
    let output = Output::default()
        .with("class", class)
        .with("tasksMax", tasks)
        .with("state", state)
        .with("config", config);
    (output, annotations)
}

/// Reports converters, transformations and predicates that workers lack. They stay in the config,
/// because running without them would write different records.
pub(crate) fn report_missing_classes(
    config: &Map<String, Value>,
    location: &Location<'_>,
    catalog: &dyn Catalog,
) {
    for (key, value) in config {
        if java::is_class_key(key) && value.as_str().is_some_and(|class| !catalog.has_class(class))
        {
            location
                .key(key)
                .untranslated("copied, but workers lack this class; use a built-in one");
        }
    }
}

/// Reports values that the connector would reject. They stay in the config, so that it does not
/// run with defaults instead.
fn report_unsupported_values(
    config: &Map<String, Value>,
    class: &str,
    location: &Location<'_>,
    catalog: &dyn Catalog,
) {
    let text = |(key, value): (&String, &Value)| Some((key.clone(), config::text(value)?));
    let mut options: BTreeMap<_, _> = config.iter().filter_map(text).collect();
    let url = options.get("connection.url").map_or("", |url| url.trim());
    if !catalog.runs_java() && java::lacks_driver(url) {
        let message = "copied, but workers have drivers only for PostgreSQL, MySQL and MariaDB";
        location.key("connection.url").untranslated(message);
    }
    options.insert("connector.class".to_owned(), class.to_owned());
    for (key, reason) in catalog.unsupported_options(&options) {
        location.key(&key).untranslated(format!("copied, but {reason}"));
    }
}
