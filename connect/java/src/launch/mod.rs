//! Translates the configuration of `vltava connect` for Apache Kafka's worker.

mod properties;
mod providers;
mod stores;
#[cfg(test)]
mod tests;

use connect::WorkerConfig;
use connect::config::{Config, with_prefix};
use connect::foreign::ForeignWorker;
use reqwest::Url;
use transport::{ClientSecurity, laid_over};

use crate::error::Error;
use crate::work_dir::WorkDir;

/// Prefix of the TLS settings for requests to other workers, if they differ from those for brokers.
const HTTPS_PREFIX: &str = "listeners.https.";
const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
/// The client settings that connectors may override by default. None of them selects a server, an
/// identity, a file or a class.
const OVERRIDABLE: &str = "acks,auto.offset.reset,batch.size,buffer.memory,compression.type,\
    delivery.timeout.ms,enable.idempotence,fetch.max.bytes,fetch.max.wait.ms,fetch.min.bytes,\
    heartbeat.interval.ms,isolation.level,linger.ms,max.block.ms,\
    max.in.flight.requests.per.connection,max.partition.fetch.bytes,max.poll.interval.ms,\
    max.poll.records,max.request.size,metadata.max.age.ms,request.timeout.ms,retries,\
    retry.backoff.ms,session.timeout.ms,transaction.timeout.ms";

/// Writes the worker's properties and key stores. The JVM will listen on the loopback `java_port`.
/// After a recovery, also stops the restored connectors.
///
/// # Errors
/// If a setting is invalid or unsafe, or a file cannot be written.
pub async fn configure(
    worker: &ForeignWorker,
    java_port: u16,
    work: &WorkDir,
) -> Result<(), Error> {
    let mut all = defaults(worker.config());
    all.extend(worker.config().properties.clone());
    all.retain(|key, _| !ClientSecurity::is_key(key) && !http_login::is_key(key));
    // The proxy applies these.
    all.retain(|key, _| !key.starts_with("access.control."));
    all.insert("bootstrap.servers".to_owned(), worker.config().bootstrap.clone());
    for (key, value) in managed(worker, java_port, work)? {
        let configured = all.remove(key);
        if configured.is_some() && configured != value {
            return Err(Error::setting(key, "Vltava sets it for Java workers; remove it"));
        }
        all.extend(value.map(|value| (key.to_owned(), value)));
    }
    let mut security = worker.resolved_properties().clone();
    security.retain(|key, _| ClientSecurity::is_key(key));
    let https = with_prefix(worker.resolved_properties(), HTTPS_PREFIX);
    if !security.is_empty() || !https.is_empty() {
        providers::check(&all, work.path())?;
    }
    let security = stores::for_java(security, "kafka", work)?;
    // The clients of Kafka's tasks do not inherit the worker's security settings.
    for prefix in ["admin.", "consumer.", "producer."] {
        let client = laid_over(security.clone(), with_prefix(&all, prefix));
        all.extend(add_prefix(prefix, client));
    }
    all.extend(security);
    all.extend(add_prefix(HTTPS_PREFIX, stores::for_java(https, "rest", work)?));
    work.write("worker.properties", properties::text(&all))?;
    worker.stop_restored_connectors().await.map_err(Error::Recovery)
}

/// Returns the host and port at which other workers reach the proxy. They are the worker's id.
pub(crate) fn advertised_address(config: &WorkerConfig) -> Result<(String, u16), Error> {
    let default = format!("http://{}", config.rest_listen);
    let url = Url::parse(config.advertised_url.as_ref().unwrap_or(&default)).ok();
    url.and_then(|url| Some((url.host_str()?.to_owned(), url.port_or_known_default()?)))
        .ok_or_else(|| Error::setting("--advertise-url", "write it as http://HOST:PORT"))
}

fn defaults(config: &WorkerConfig) -> Config {
    let replication_factor = config.replication_factor.to_string();
    let defaults = [
        ("key.converter", JSON_CONVERTER),
        ("value.converter", JSON_CONVERTER),
        ("group.id", &config.group_id),
        ("config.storage.topic", &config.config_topic),
        ("offset.storage.topic", &config.offset_topic),
        ("status.storage.topic", &config.status_topic),
        ("offset.storage.partitions", &config.offset_partitions.to_string()),
        ("status.storage.partitions", &config.status_partitions.to_string()),
        ("config.storage.replication.factor", &replication_factor),
        ("offset.storage.replication.factor", &replication_factor),
        ("status.storage.replication.factor", &replication_factor),
        ("connector.client.config.override.policy", "Allowlist"),
        ("connector.client.config.override.allowlist", OVERRIDABLE),
        // Kafka's default leaves the tasks of a restarted worker idle for five minutes.
        ("scheduled.rebalance.max.delay.ms", "0"),
        // Autoscaling needs recent offsets. Kafka commits once a minute.
        ("offset.flush.interval.ms", "10000"),
    ];
    defaults.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Returns the settings that keep the JVM behind its proxy. `None` requires Kafka's default.
fn managed(
    worker: &ForeignWorker,
    java_port: u16,
    work: &WorkDir,
) -> Result<Vec<(&'static str, Option<String>)>, Error> {
    let (host, port) = advertised_address(worker.config())?;
    let scheme = if worker.requires_tls() { "https" } else { "http" };
    Ok(vec![
        ("listeners", Some(format!("http://127.0.0.1:{java_port}"))),
        ("admin.listeners", None),
        ("rest.advertised.listener", Some(scheme.to_owned())),
        ("rest.advertised.host.name", Some(host)),
        ("rest.advertised.port", Some(port.to_string())),
        // With the other protocols, Kafka accepts unsigned task configurations.
        ("connect.protocol", Some("sessioned".to_owned())),
        ("plugin.path", Some(work.plugins().display().to_string())),
    ])
}

fn add_prefix(prefix: &str, config: Config) -> impl Iterator<Item = (String, String)> {
    config.into_iter().map(move |(key, value)| (format!("{prefix}{key}"), value))
}
