//! Configuration keys for the source and target clients.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Validator};

use super::{define_all, key, one_of, optional};

pub(crate) const BOOTSTRAP: &str = "bootstrap.servers";
pub(crate) const JAAS: &str = "sasl.jaas.config";

/// The key prefixes that configure the clients of one cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prefixes {
    /// Prefix of the cluster's address and credentials.
    pub(crate) cluster: &'static str,
    /// Prefixes of consumer settings. Later prefixes take precedence.
    pub(crate) consumer: &'static [&'static str],
    /// Prefixes of the Java admin client's and producer's settings.
    pub(crate) other_clients: &'static [&'static str],
}

pub(crate) const SOURCE: Prefixes = Prefixes {
    cluster: "source.cluster.",
    consumer: &["consumer.", "source.consumer."],
    other_clients: &["admin.", "producer.", "source.admin.", "source.producer."],
};
pub(crate) const TARGET: Prefixes = Prefixes {
    cluster: "target.cluster.",
    consumer: &["target.consumer."],
    other_clients: &["admin.", "producer.", "target.admin.", "target.producer."],
};
pub(crate) const SRC: Prefixes =
    Prefixes { cluster: "src.kafka.", consumer: &["src.consumer."], other_clients: &[] };
pub(crate) const DEST: Prefixes =
    Prefixes { cluster: "dest.kafka.", consumer: &[], other_clients: &[] };

macro_rules! file_keys {
    ($($prefix:literal),+) => {
        &[$(
            concat!($prefix, "ssl.truststore.location"),
            concat!($prefix, "ssl.keystore.location"),
            concat!($prefix, "ssl.ca.location"),
            concat!($prefix, "ssl.certificate.location"),
            concat!($prefix, "ssl.key.location"),
        )+]
    };
}

/// All keys that name a file for a client to read.
pub(crate) const FILE_KEYS: &[&str] =
    file_keys!("source.cluster.", "target.cluster.", "src.kafka.", "dest.kafka.");

/// The common security keys. Other `ssl.*` and `sasl.*` keys are accepted too.
const SECURITY: [(&str, ConfigType); 10] = [
    ("security.protocol", ConfigType::String),
    ("sasl.mechanism", ConfigType::String),
    (JAAS, ConfigType::Password),
    ("ssl.truststore.location", ConfigType::String),
    ("ssl.truststore.type", ConfigType::String),
    ("ssl.truststore.password", ConfigType::Password),
    ("ssl.keystore.location", ConfigType::String),
    ("ssl.keystore.type", ConfigType::String),
    ("ssl.keystore.password", ConfigType::Password),
    ("ssl.key.password", ConfigType::Password),
];

pub(super) fn source(prefixes: Prefixes) -> ConfigDef {
    cluster(prefixes, "The brokers of the cluster that is read. It is required.")
}

pub(super) fn target(prefixes: Prefixes) -> ConfigDef {
    cluster(prefixes, "The brokers of the worker's own cluster. It is required.")
}

fn cluster(prefixes: Prefixes, doc: &str) -> ConfigDef {
    let name = |key: &str| format!("{}{key}", prefixes.cluster);
    let bootstrap =
        ConfigKey::optional(name(BOOTSTRAP), ConfigType::List).doc(Importance::High, doc);
    let security =
        SECURITY.map(|(key, type_)| optional(&name(key), type_, "As for Kafka's clients."));
    define_all([bootstrap].into_iter().chain(security))
}

/// Defines the keys of the source consumer under `prefix`.
pub(crate) fn consumer(prefix: &str) -> ConfigDef {
    let key =
        |name: &str, type_, default, doc| key(&format!("{prefix}{name}"), type_, default, doc);
    let number = |name, default| {
        key(name, ConfigType::Int, default, "As for Kafka's consumer.")
            .check(Validator::at_least(1))
    };
    define_all([
        key(
            "auto.offset.reset",
            ConfigType::String,
            "earliest",
            "Where a partition without a source offset begins: earliest or latest. With none it begins at its first record, and the \
             task fails when records are lost before they are copied.",
        )
        .check(Validator::Custom(|value| one_of(value, &["earliest", "latest", "none"]))),
        key(
            "isolation.level",
            ConfigType::String,
            "read_committed",
            "With read_uncommitted, records of aborted transactions are copied, too.",
        )
        .check(Validator::Custom(|value| one_of(value, &["read_committed", "read_uncommitted"]))),
        number("max.poll.records", "2000"),
        number("max.partition.fetch.bytes", "1048576"),
    ])
}
