//! Configuration keys of the connectors.

pub(crate) mod clients;
pub(crate) mod mirror;
pub(crate) mod replicator;

use std::time::Duration;

use connect_api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, Importance, Parsed, Validator,
};

pub(crate) const PROVENANCE: &str = "provenance.header.enable";

pub(crate) fn parse(def: &ConfigDef, config: &Config) -> Result<Parsed, ConfigProblem> {
    let (parsed, problems) = def.parse(config);
    problems.into_iter().next().map_or(Ok(parsed), Err)
}

/// Reads `<subject>.enabled` and `<subject>.interval.seconds`. Returns `None` if the job is
/// disabled or the interval is negative.
pub(crate) fn interval(parsed: &Parsed, subject: &str) -> Option<Duration> {
    let seconds = u64::try_from(parsed.int(&format!("{subject}.interval.seconds"))?).ok()?;
    let interval = Duration::from_secs(seconds.min(u32::MAX.into())).max(crate::POLL_WAIT);
    parsed.is_true(&format!("{subject}.enabled")).then_some(interval)
}

pub(crate) fn replication_factor(parsed: &Parsed, key: &str) -> i16 {
    parsed.int(key).and_then(|count| i16::try_from(count).ok()).unwrap_or(-1)
}

fn key(name: &str, type_: ConfigType, default: &str, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, type_, default).doc(Importance::Medium, doc)
}

fn optional(name: &str, type_: ConfigType, doc: &str) -> ConfigKey {
    ConfigKey::optional(name, type_).doc(Importance::Low, doc)
}

fn define_all(keys: impl IntoIterator<Item = ConfigKey>) -> ConfigDef {
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}

/// Defines the two keys that [`interval`] reads.
fn periodic_keys(subject: &str, is_enabled: bool, seconds: &str, doc: &str) -> ConfigDef {
    let enabled = format!("{subject}.enabled");
    let interval_doc = format!("Seconds between two rounds of {enabled}.");
    define_all([
        key(&enabled, ConfigType::Boolean, &is_enabled.to_string(), doc),
        key(&format!("{subject}.interval.seconds"), ConfigType::Long, seconds, &interval_doc),
    ])
}

fn replication_factor_key(name: &str, subject: &str) -> ConfigKey {
    let doc = format!("Replicas of {subject}; -1 for the cluster's default.");
    key(name, ConfigType::Short, "-1", &doc).check(Validator::at_least(-1))
}

fn one_of(value: &str, choices: &[&str]) -> Result<(), String> {
    let is_known = choices.iter().any(|word| word.eq_ignore_ascii_case(value));
    if is_known { Ok(()) } else { Err(format!("write {}", choices.join(" or "))) }
}

fn require_byte_array_converter(class: &str) -> Result<(), String> {
    let is_bytes = class.trim_end_matches("Converter").ends_with("ByteArray");
    let reason = "records are copied byte for byte; leave the key out, or name ByteArrayConverter";
    if is_bytes { Ok(()) } else { Err(reason.to_owned()) }
}

/// Defines the converter keys, whose defaults override the worker's converters.
fn converter_keys() -> ConfigDef {
    let bytes = "org.apache.kafka.connect.converters.ByteArrayConverter";
    let doc = "Only ByteArrayConverter is supported, regardless of the worker's default.";
    define_all(["key.converter", "value.converter", "header.converter"].map(|name| {
        key(name, ConfigType::Class, bytes, doc)
            .check(Validator::Custom(require_byte_array_converter))
    }))
}

fn provenance_key() -> ConfigKey {
    let doc = "Add the header __replicator_id to each copy, so that replication in the opposite direction \
     does not copy it back.";
    key(PROVENANCE, ConfigType::Boolean, "false", doc)
}
