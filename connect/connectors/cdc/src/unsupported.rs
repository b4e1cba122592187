//! Unimplemented Debezium keys that would change the output. Tuning keys are ignored.

use connect_api::config::{Config, ConfigKey, ConfigProblem, ConfigType, Importance};

use crate::settings::DatabaseKind;

/// A key, its no-op values and an alternative.
type UnsupportedKey = (&'static str, &'static [&'static str], &'static str);

const COMMON: &[UnsupportedKey] = &[
    ("include.schema.comments", &["false"], "read comments from the database's catalog"),
    ("converters", &[], "change types with a transformation, such as Cast or TimestampConverter"),
    ("post.processors", &[], "use a transformation, or REPLICA IDENTITY FULL for large values"),
    ("notification.sink.topic.name", &[], "follow snapshots in the log and the offsets"),
    ("snapshot.query.mode", &["select_all"], "use snapshot.select.statement.overrides"),
    ("source.struct.version", &["v2"], "read the current fields of source"),
    (
        "transaction.metadata.factory",
        &["io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"],
        "use the fields of provide.transaction.metadata",
    ),
];

const SCHEMA_NAMING: &str = "io.debezium.schema.SchemaTopicNamingStrategy";
const DEFAULT_NAMING: &str = "io.debezium.schema.DefaultTopicNamingStrategy";

const POSTGRES: &[UnsupportedKey] = &[
    ("topic.naming.strategy", &[SCHEMA_NAMING], "rename topics with RegexRouter"),
    ("slot.drop.on.stop", &["false"], "drop the slot with pg_drop_replication_slot"),
    ("slot.stream.params", &[], "filter changes with the publication"),
    ("money.fraction.digits", &["2"], "use a numeric column"),
    ("message.prefix.include.list", &[], "write the messages to an outbox table"),
];

const MYSQL: &[UnsupportedKey] = &[
    ("topic.naming.strategy", &[DEFAULT_NAMING, SCHEMA_NAMING], "rename topics with RegexRouter"),
    ("database.ssl.keystore", &[], "log in with a password"),
    ("database.ssl.truststore", &[], "name a PEM file with database.sslrootcert"),
    ("gtid.source.includes", &[".*"], "filter the records by source.gtid"),
    ("gtid.source.excludes", &[], "filter the records by source.gtid"),
];

fn for_database(database_kind: DatabaseKind) -> impl Iterator<Item = &'static UnsupportedKey> {
    COMMON.iter().chain(if database_kind == DatabaseKind::Postgres { POSTGRES } else { MYSQL })
}

pub(crate) fn keys(database_kind: DatabaseKind) -> impl Iterator<Item = ConfigKey> {
    for_database(database_kind).map(|(key, _, alternative)| {
        ConfigKey::optional(*key, ConfigType::String)
            .doc(Importance::Low, format!("Missing: {alternative}."))
    })
}

/// Detects JDBC driver TLS options. Ignoring one would send the password to an unverified server.
fn has_driver_tls_options(database_kind: DatabaseKind, key: &str, value: &str) -> bool {
    let supported_key = if database_kind == DatabaseKind::Postgres {
        "database.sslmode"
    } else {
        "database.ssl.mode"
    };
    let is_one_of = |word: &str, words: &[&str]| {
        words.iter().any(|candidate| candidate.eq_ignore_ascii_case(word))
    };
    let name =
        key.strip_prefix("database.").or_else(|| key.strip_prefix("driver.")).unwrap_or_default();
    key != supported_key
        && is_one_of(name, &["ssl", "sslMode", "ssl.mode", "requireSSL", "verifyServerCertificate"])
        && !is_one_of(
            value.trim(),
            &["false", "disable", "disabled", "allow", "prefer", "preferred"],
        )
}

pub(crate) fn check(database_kind: DatabaseKind, config: &Config) -> Result<(), ConfigProblem> {
    for (key, value) in config.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let is_set = |(name, no_op_values, _): &&UnsupportedKey| {
            name == key
                && !no_op_values.iter().any(|no_op| value.trim().eq_ignore_ascii_case(no_op))
        };
        let alternative = match for_database(database_kind).find(is_set) {
            Some((_, _, alternative)) => alternative,
            None if has_driver_tls_options(database_kind, key, value) => {
                "ask for TLS with database.sslmode (PostgreSQL) or database.ssl.mode (MySQL, MariaDB)"
            }
            None => continue,
        };
        return Err(ConfigProblem::invalid(
            key,
            format!("this is not supported, so remove the key; {alternative}"),
        ));
    }
    Ok(())
}
