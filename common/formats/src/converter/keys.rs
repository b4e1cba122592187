//! Configuration keys common to all formats, and unsupported Confluent keys.

use connect_api::DataError;
use connect_api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance, Validator};

use crate::subject::Strategy;

pub(super) const URL: &str = "schema.registry.url";
pub(super) const CREDENTIALS_SOURCE: &str = "basic.auth.credentials.source";
pub(super) const USER_INFO: &str = "basic.auth.user.info";
pub(super) const LEGACY_USER_INFO: &str = "schema.registry.basic.auth.user.info";
pub(super) const TRUST_TYPE: &str = "schema.registry.ssl.truststore.type";
pub(super) const TRUST_LOCATION: &str = "schema.registry.ssl.truststore.location";
pub(super) const TRUST_CERTIFICATES: &str = "schema.registry.ssl.truststore.certificates";
pub(super) const AUTO_REGISTER: &str = "auto.register.schemas";
pub(super) const NORMALIZE: &str = "normalize.schemas";
pub(super) const USE_ID: &str = "use.schema.id";
pub(super) const ID_STRICT: &str = "id.compatibility.strict";
pub(super) const USE_LATEST: &str = "use.latest.version";
pub(super) const LATEST_STRICT: &str = "latest.compatibility.strict";
pub(super) const LATEST_TTL: &str = "latest.cache.ttl.sec";
pub(super) const KEY_STRATEGY: &str = "key.subject.name.strategy";
pub(super) const VALUE_STRATEGY: &str = "value.subject.name.strategy";
pub(super) const KEY_ID_SERIALIZER: &str = "key.schema.id.serializer";
pub(super) const VALUE_ID_SERIALIZER: &str = "value.schema.id.serializer";
pub(super) const HEADER_SERIALIZER: &str = "HeaderSchemaIdSerializer";
pub(super) const CACHE_SIZE: &str = "schemas.cache.config";
pub(super) const CONNECT_TIMEOUT: &str = "http.connect.timeout.ms";
pub(super) const READ_TIMEOUT: &str = "http.read.timeout.ms";
pub(super) const RETRIES: &str = "max.retries";
pub(super) const WAIT: &str = "retries.wait.ms";
pub(super) const MAX_WAIT: &str = "retries.max.wait.ms";
pub(super) const IGNORE_DEFAULT: &str = "ignore.default.for.nullables";

/// Prefixes of unsupported Confluent keys, each with the suffix of the only accepted value.
const UNSUPPORTED: [(&str, Option<&str>); 25] = [
    ("schema.registry.ssl.", None),
    ("bearer.auth.", None),
    ("proxy.", None),
    ("request.header.", None),
    ("rule.executors", None),
    ("rule.actions", None),
    ("use.schema.guid", None),
    ("use.latest.with.metadata", None),
    ("schema.format", None),
    ("validation.rules.execution", Some("disabled")),
    ("context.name.strategy", Some("NullContextNameStrategy")),
    ("key.schema.id.deserializer", Some("DualSchemaIdDeserializer")),
    ("value.schema.id.deserializer", Some("DualSchemaIdDeserializer")),
    ("propagate.schema.tags", Some("false")),
    ("schema.backup.enabled", Some("false")),
    ("generalized.sum.type.support", Some("false")),
    ("discard.type.doc.default", Some("false")),
    ("preserve.additional.properties", Some("false")),
    ("json.fail.invalid.schema", Some("false")),
    ("json.indent.output", Some("false")),
    ("skip.known.types", Some("true")),
    ("flatten.unions", Some("false")),
    ("generate.struct.for.nulls", Some("false")),
    ("optional.for.proto2", Some("true")),
    ("wrapper.for.raw.primitives", Some("true")),
];

pub(super) fn reject_unsupported(config: &Config) -> Result<(), DataError> {
    for (key, value) in config {
        let value = value.trim().to_ascii_lowercase();
        // Confluent's client also reads its keys with this prefix.
        let unprefixed = key.strip_prefix("schema.registry.").unwrap_or(key);
        let is_unsupported = UNSUPPORTED.iter().any(|(prefix, accepted)| {
            (key.starts_with(prefix) || unprefixed.starts_with(prefix))
                && !accepted.is_some_and(|accepted| value.ends_with(&accepted.to_ascii_lowercase()))
        });
        if is_unsupported && !value.is_empty() && !is_supported_for_tls(key, &value) {
            let is_trust_store = unprefixed.starts_with("ssl.truststore.");
            let hint = if is_trust_store { ", and convert the trust store to PEM" } else { "" };
            return Err(DataError::new(format!("{key} is not supported; remove it{hint}")));
        }
    }
    Ok(())
}

fn is_supported_for_tls(key: &str, value: &str) -> bool {
    [TRUST_TYPE, TRUST_LOCATION, TRUST_CERTIFICATES].contains(&key)
        || (key, value) == ("schema.registry.ssl.endpoint.identification.algorithm", "https")
}

pub(super) fn flag(name: &str, default: bool, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Boolean, default.to_string())
        .doc(Importance::Medium, doc)
}

fn number(name: &str, default: i64, min: i64, doc: &str) -> ConfigKey {
    ConfigKey::with_default(name, ConfigType::Int, default.to_string())
        .doc(Importance::Low, doc)
        .check(Validator::at_least(min))
}

fn strategy(name: &str, doc: &str) -> ConfigKey {
    let default = "io.confluent.kafka.serializers.subject.TopicNameStrategy";
    let validate = |class: &str| match Strategy::of_class(class) {
        Some(_) => Ok(()),
        None => Err("use TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy".into()),
    };
    ConfigKey::with_default(name, ConfigType::Class, default)
        .doc(Importance::Medium, doc)
        .check(Validator::Custom(validate))
}

fn id_serializer(name: &str) -> ConfigKey {
    let default = "io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer";
    let validate = |class: &str| match class.rsplit('.').next() {
        Some("" | "PrefixSchemaIdSerializer" | HEADER_SERIALIZER) => Ok(()),
        _ => Err(format!("use PrefixSchemaIdSerializer or {HEADER_SERIALIZER}")),
    };
    ConfigKey::with_default(name, ConfigType::Class, default)
        .doc(Importance::Low, "HeaderSchemaIdSerializer writes the schema's GUID to a header.")
        .check(Validator::Custom(validate))
}

pub(super) fn common() -> ConfigDef {
    let secret =
        |name, doc| ConfigKey::optional(name, ConfigType::Password).doc(Importance::Medium, doc);
    let keys = [
        // No validator, because its message could leak a password in the URL.
        ConfigKey::required(URL, ConfigType::List)
            .doc(Importance::High, "The URLs of the registry's instances."),
        ConfigKey::with_default(CREDENTIALS_SOURCE, ConfigType::String, "URL")
            .doc(Importance::Medium, "Where the user and the password are: URL or USER_INFO."),
        secret(USER_INFO, "user:password, for USER_INFO."),
        secret(LEGACY_USER_INFO, "The former name of basic.auth.user.info."),
        ConfigKey::with_default(TRUST_TYPE, ConfigType::String, "PEM")
            .doc(Importance::Low, "The format of the trust store; only PEM is read."),
        ConfigKey::optional(TRUST_LOCATION, ConfigType::String).doc(
            Importance::Medium,
            "A file of the certificates to trust in place of the public ones.",
        ),
        secret(TRUST_CERTIFICATES, "The same certificates as text."),
        flag(AUTO_REGISTER, true, "Whether the converter registers the schemas that it writes."),
        flag(NORMALIZE, false, "Whether the registry normalizes schemas before it compares them."),
        number(USE_ID, -1, -1, "The id of the schema to write in; -1 for none."),
        flag(ID_STRICT, true, "Whether that schema has to hold all that a record's schema allows."),
        flag(USE_LATEST, false, "Whether to write in the subject's latest schema."),
        flag(LATEST_STRICT, true, "The same as id.compatibility.strict, for the latest schema."),
        number(LATEST_TTL, -1, -1, "How long the latest schema is cached; -1: indefinitely."),
        strategy(KEY_STRATEGY, "How the subjects of keys are named."),
        strategy(VALUE_STRATEGY, "How the subjects of values are named."),
        id_serializer(KEY_ID_SERIALIZER),
        id_serializer(VALUE_ID_SERIALIZER),
        number(CACHE_SIZE, 1000, 1, "How many pairs of topic and schema the converter caches."),
        number(CONNECT_TIMEOUT, 60_000, 1, "How long connecting may take, before TLS starts."),
        number(READ_TIMEOUT, 60_000, 1, "The timeout for a response from the registry."),
        number(RETRIES, 3, 0, "How many times to retry when no instance is available."),
        number(WAIT, 1000, 0, "The pause before the first retry; it doubles."),
        number(MAX_WAIT, 20_000, 0, "The longest pause before a retry."),
        flag(IGNORE_DEFAULT, false, "Whether null stays null in an optional field with a default."),
    ];
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}
