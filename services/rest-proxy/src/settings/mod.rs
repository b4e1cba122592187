//! Settings from `kafka-rest.properties`. Java tuning keys are accepted and ignored.

mod clients;
mod keys;
mod listener;
mod security;
#[cfg(test)]
mod tests;
mod unsupported;

use std::time::Duration;

use client::{ClientConfig, ConsumerConfig, ProducerConfig};
use transport::SettingsError;

pub(crate) use self::clients::offset_reset;
pub(crate) use self::keys::Keys;
pub(crate) use self::listener::Listener;
pub(crate) use self::security::Security;
use crate::ProxyConfig;

const MAX_BYTES: usize = 1 << 30;
const MAX_MS: u64 = 24 * 3_600_000;

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) bootstrap: String,
    pub(crate) port: http_server::Limits,
    pub(crate) has_v2: bool,
    pub(crate) has_v3: bool,
    /// Authority of v3 resource names, which follows `crn://`.
    pub(crate) authority: String,
    /// Size limit of a produce request or a streamed record.
    pub(crate) request_bytes: usize,
    /// Total size limit of all requests.
    pub(crate) buffer_bytes: usize,
    pub(crate) batch_entries: usize,
    pub(crate) sessions: usize,
    pub(crate) instances: InstanceLimits,
    pub(crate) client: ClientConfig,
    pub(crate) producer: ProducerConfig,
    pub(crate) consumer: ConsumerDefaults,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct InstanceLimits {
    pub(crate) all: usize,
    /// Limit per authenticated user.
    pub(crate) per_user: usize,
    pub(crate) idle: Duration,
}

#[derive(Clone, Debug)]
pub(crate) struct ConsumerDefaults {
    pub(crate) config: ConsumerConfig,
    pub(crate) auto_commit: bool,
    pub(crate) commit_interval: Duration,
    /// Default poll timeout.
    pub(crate) wait: Duration,
    pub(crate) response_bytes: usize,
    /// Size of the prefetch buffer.
    pub(crate) buffer_bytes: usize,
}

impl Settings {
    pub(crate) fn new(config: &ProxyConfig) -> Result<Settings, SettingsError> {
        unsupported::check(&config.properties)?;
        let keys = Keys::new(&config.properties, &[""]);
        let configured_servers =
            Keys::new(&config.properties, &["client.", ""]).text("bootstrap.servers");
        let servers = config
            .bootstrap
            .as_deref()
            .or(configured_servers)
            .unwrap_or("127.0.0.1:9092")
            .split(',');
        let servers = servers.map(|it| it.split_once("://").map_or(it, |(_, address)| address));
        let bootstrap = servers.collect::<Vec<_>>().join(",");
        let time = |key, default| keys.number(key, default, 1..=MAX_MS).map(Duration::from_millis);
        let count = |key, default| keys.number(key, default, 1..=1_000_000);
        let request_bytes = keys.number("request.max.bytes", 16 << 20, 1..=MAX_BYTES)?;
        let buffer_bytes = request_bytes.max(256 << 20);
        Ok(Settings {
            port: http_server::Limits {
                connections: match keys.number("server.connection.limit", 0, 0..=1_000_000)? {
                    0 => 1_024,
                    limit => limit,
                },
                request_timeout: time("idle.timeout.ms", 30_000)?,
            },
            has_v2: keys.flag("api.v2.enable", true)?,
            has_v3: keys.flag("api.v3.enable", true)?,
            authority: keys
                .text("confluent.resource.name.authority")
                .unwrap_or_default()
                .to_owned(),
            request_bytes,
            buffer_bytes: keys.number(
                "requests.buffer.bytes",
                buffer_bytes,
                request_bytes..=MAX_BYTES,
            )?,
            batch_entries: count("api.v3.produce.batch.maximum.entries", 10_000)?,
            sessions: count("sessions.max", 256)?,
            instances: InstanceLimits {
                all: count("consumer.instances.max", 256)?,
                per_user: count("consumer.instances.max.per.user", 64)?,
                idle: time("consumer.instance.timeout.ms", 300_000)?,
            },
            client: clients::client(&config.properties, &bootstrap)?,
            producer: clients::producer(&config.properties)?,
            consumer: clients::consumer(&config.properties)?,
            bootstrap,
        })
    }
}
