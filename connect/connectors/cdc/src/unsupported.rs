//! Unimplemented Debezium keys that would change the output. Tuning keys are ignored.

use connect_api::config::{Config, ConfigKey, ConfigProblem, ConfigType, Importance};

use crate::settings::Product;

/// A key, its no-op value and a hint.
type Missing = (&'static str, &'static str, &'static str);

const COMMON: &[Missing] = &[
    ("provide.transaction.metadata", "false", "there are no records for transactions"),
    ("include.schema.changes", "false", "there is no topic of schema changes"),
    ("include.schema.comments", "false", "schemas have no comments"),
    ("signal.data.collection", "", "there are no signals and no incremental snapshots"),
    ("signal.kafka.topic", "", "there are no signals and no incremental snapshots"),
    ("snapshot.select.statement.overrides", "", "a snapshot reads whole tables"),
    ("skip.messages.without.change", "false", "each update gives a record"),
    ("heartbeat.action.query", "", "the offset advances without it"),
    (
        "topic.naming.strategy",
        "io.debezium.schema.SchemaTopicNamingStrategy",
        "rename topics with RegexRouter",
    ),
    ("converters", "", "change types with a transformation"),
    ("post.processors", "", "use a transformation"),
    ("column.propagate.source.type", "", "schemas do not name the database's types"),
    ("datatype.propagate.source.type", "", "schemas do not name the database's types"),
    ("database.initial.statements", "", "give the user these settings in the database"),
];

const POSTGRES: &[Missing] = &[
    ("database.sslcert", "", "log in with a password"),
    ("slot.drop.on.stop", "false", "drop the slot with pg_drop_replication_slot"),
    ("slot.failover", "false", "create such a slot yourself"),
    ("slot.stream.params", "", "pgoutput gets no further options"),
    ("replica.identity.autoset.values", "", "use ALTER TABLE ... REPLICA IDENTITY"),
    ("money.fraction.digits", "2", "money has two digits after the point"),
    ("message.prefix.include.list", "", "logical decoding messages are not read"),
];

const MYSQL: &[Missing] = &[
    ("database.ssl.keystore", "", "log in with a password"),
    ("database.ssl.truststore", "", "name a PEM file with database.sslrootcert"),
    ("include.query", "false", "records do not have the statement"),
    ("gtid.source.includes", "", "changes from all servers are read"),
    ("gtid.source.excludes", "", "changes from all servers are read"),
];

/// Prefixes of parameterized keys.
const FAMILIES: [&str; 2] = ["column.mask.", "column.truncate."];

fn of(product: Product) -> impl Iterator<Item = &'static Missing> {
    COMMON.iter().chain(if product == Product::Postgres { POSTGRES } else { MYSQL })
}

pub(crate) fn keys(product: Product) -> impl Iterator<Item = ConfigKey> {
    of(product).map(|(key, _, instead)| {
        ConfigKey::optional(*key, ConfigType::String)
            .doc(Importance::Low, format!("Missing: {instead}."))
    })
}

/// Detects JDBC driver TLS options. Ignoring one would send the password to an unverified server.
fn asks_driver_for_tls(product: Product, key: &str, value: &str) -> bool {
    let own = if product == Product::Postgres { "database.sslmode" } else { "database.ssl.mode" };
    let is_one_of =
        |word: &str, words: &[&str]| words.iter().any(|one| one.eq_ignore_ascii_case(word));
    let name =
        key.strip_prefix("database.").or_else(|| key.strip_prefix("driver.")).unwrap_or_default();
    key != own
        && is_one_of(name, &["ssl", "sslMode", "ssl.mode", "requireSSL", "verifyServerCertificate"])
        && !is_one_of(
            value.trim(),
            &["false", "disable", "disabled", "allow", "prefer", "preferred"],
        )
}

pub(crate) fn check(product: Product, config: &Config) -> Result<(), ConfigProblem> {
    for (key, value) in config.iter().filter(|(_, value)| !value.trim().is_empty()) {
        let is_asked = |(name, harmless, _): &&Missing| {
            name == key && !value.trim().eq_ignore_ascii_case(harmless)
        };
        let is_old_list = ["table.", "column.", "schema.", "database."]
            .iter()
            .any(|what| matches!(key.strip_prefix(what), Some("whitelist" | "blacklist")));
        let instead = match of(product).find(is_asked) {
            Some((_, _, instead)) => instead,
            None if FAMILIES.iter().any(|family| key.starts_with(family)) => {
                "use column.exclude.list, or MaskField"
            }
            None if asks_driver_for_tls(product, key, value) => {
                "ask for TLS with database.sslmode (PostgreSQL) or database.ssl.mode (MySQL, MariaDB)"
            }
            None if is_old_list => "use the key that ends with include.list or exclude.list",
            None => continue,
        };
        return Err(ConfigProblem::invalid(
            key,
            format!("this is not supported, so remove the key; {instead}"),
        ));
    }
    Ok(())
}
