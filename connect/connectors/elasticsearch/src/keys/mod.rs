//! The configuration keys: those that Confluent's and Aiven's connectors have in `common`, and each
//! one's own.
//!
//! A description marks differences from the original with `Differs:` or `Missing:`.

pub(crate) mod aiven;
mod common;
pub(crate) mod confluent;
mod kinds;

use connect_api::config::{ConfigDef, ConfigType};

pub(crate) use connect_api::config::Values;
use kinds::optional;

pub(crate) const URL: &str = "connection.url";
pub(crate) const USER: &str = "connection.username";
pub(crate) const PASSWORD: &str = "connection.password";
pub(crate) const API_KEY: &str = "connection.api.key";
pub(crate) const COMPRESSION: &str = "connection.compression";
pub(crate) const CONNECT_TIMEOUT: &str = "connection.timeout.ms";
pub(crate) const READ_TIMEOUT: &str = "read.timeout.ms";
pub(crate) const IDLE_TIME: &str = "max.connection.idle.time.ms";
pub(crate) const BATCH_SIZE: &str = "batch.size";
pub(crate) const BULK_BYTES: &str = "bulk.size.bytes";
pub(crate) const IN_FLIGHT: &str = "max.in.flight.requests";
pub(crate) const BUFFERED: &str = "max.buffered.records";
pub(crate) const LINGER: &str = "linger.ms";
pub(crate) const FLUSH_TIMEOUT: &str = "flush.timeout.ms";
pub(crate) const BACKOFF: &str = "retry.backoff.ms";
pub(crate) const IGNORE_KEY: &str = "key.ignore";
pub(crate) const IGNORE_KEY_TOPICS: &str = "topic.key.ignore";
pub(crate) const IGNORE_SCHEMA: &str = "schema.ignore";
pub(crate) const IGNORE_SCHEMA_TOPICS: &str = "topic.schema.ignore";
pub(crate) const COMPACT_MAPS: &str = "compact.map.entries";
pub(crate) const DROP_INVALID: &str = "drop.invalid.message";
pub(crate) const ON_NULL: &str = "behavior.on.null.values";
pub(crate) const ON_MALFORMED: &str = "behavior.on.malformed.documents";
pub(crate) const ON_CONFLICT: &str = "behavior.on.version.conflict";
pub(crate) const VERSIONS: &str = "external.version.enabled";
pub(crate) const VERSION_HEADER: &str = "external.version.header";
pub(crate) const INDEX_MAP: &str = "topic.index.map";
pub(crate) const TIMESTAMP_FIELD: &str = "data.stream.timestamp.field";

/// Kafka's keys for TLS, which follow a prefix.
pub(crate) const TLS: [(&str, ConfigType); 14] = [
    ("ssl.truststore.location", ConfigType::String),
    ("ssl.truststore.password", ConfigType::Password),
    ("ssl.truststore.type", ConfigType::String),
    ("ssl.truststore.certificates", ConfigType::Password),
    ("ssl.keystore.location", ConfigType::String),
    ("ssl.keystore.password", ConfigType::Password),
    ("ssl.keystore.type", ConfigType::String),
    ("ssl.keystore.key", ConfigType::Password),
    ("ssl.keystore.certificate.chain", ConfigType::Password),
    ("ssl.key.password", ConfigType::Password),
    ("ssl.protocol", ConfigType::String),
    ("ssl.enabled.protocols", ConfigType::String),
    ("ssl.cipher.suites", ConfigType::String),
    ("ssl.endpoint.identification.algorithm", ConfigType::String),
];

/// The connector whose keys and defaults apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Vendor {
    Confluent,
    Aiven,
}

impl Vendor {
    pub(crate) fn tls_prefix(self) -> &'static str {
        match self {
            Vendor::Confluent => "elastic.https.",
            Vendor::Aiven => "connection.",
        }
    }

    pub(crate) fn def(self) -> ConfigDef {
        let (on_null, vendor_keys) = match self {
            Vendor::Confluent => ("fail", confluent::keys()),
            Vendor::Aiven => ("ignore", aiven::keys()),
        };
        let tls = TLS.map(|(key, type_)| {
            let doc = format!("As a Kafka client's `{key}`, for `https` URLs.");
            optional(&format!("{}{key}", self.tls_prefix()), type_, &doc)
        });
        let all = [
            common::connection(),
            common::documents(on_null),
            vendor_keys,
            common::requests(),
            tls.into(),
        ];
        all.into_iter().flatten().fold(ConfigDef::new(), ConfigDef::define)
    }
}
