//! The producer and consumer configuration of a task: `producer.override.*` and `consumer.override.*` of the connector,
//! `producer.*` and `consumer.*` of the worker, by Kafka's keys.
//!
//! A key that the client does not have is a problem of the connector's configuration. The worker's are passed over:
//! they may be meant for another program that reads the same file.

mod keys;
pub(crate) mod policy;
mod refused;
pub(crate) mod security;

use std::time::Duration;

use client::{AutoOffsetReset, ClientSecurity, ConsumerConfig, ProducerConfig};

use self::keys::TRANSACTION_TIMEOUT_MS;
pub(crate) use self::keys::{SettingError, set_consumer, set_producer};
use crate::config::{Config, ConfigProblem, with_prefix};

const PRODUCER_OVERRIDE: &str = "producer.override.";
const CONSUMER_OVERRIDE: &str = "consumer.override.";

/// The session of a sink task's consumer. Kafka's default is 45 s; after a worker was killed, its successor waits for
/// so long, so it is Connect's own 10 s here.
const SESSION_TIMEOUT_MS: u32 = 10_000;

/// A producer that waits for as long as the cluster is away, as Kafka Connect's do: a broker that is being restarted
/// must not make tasks fail.
pub fn patient_producer() -> ProducerConfig {
    ProducerConfig {
        max_block_ms: i32::MAX.unsigned_abs(),
        delivery_timeout_ms: i32::MAX.unsigned_abs(),
        ..ProducerConfig::default()
    }
}

/// The producer of a source task: acks=all and idempotent whatever is configured.
///
/// # Errors
/// The keys of the connector that do not work.
pub fn producer(worker: &Config, connector: &Config) -> Result<ProducerConfig, Vec<ConfigProblem>> {
    let mut config = patient_producer();
    pass_over(worker, "producer.", |key, value| set_producer(&mut config, key, value));
    apply(connector, PRODUCER_OVERRIDE, |key, value| set_producer(&mut config, key, value))?;
    Ok(config)
}

/// The overrides of a connector that the worker does not allow, or else those of its clients' security that do not work.
pub(crate) fn access_problems(worker: &Config, connector: &Config) -> Vec<ConfigProblem> {
    let mut problems = policy::problems(worker, connector);
    if problems.is_empty() {
        let roles = security::Role::ALL.into_iter();
        problems.extend(roles.filter_map(|role| role.security(worker, connector).err()));
    }
    problems
}

/// The longest record that such a producer takes.
pub(super) fn max_record_bytes(config: &ProducerConfig) -> usize {
    config.max_request_bytes.min(config.buffer_bytes)
}

/// The timeout of an exactly-once task's transactions. By default it is Kafka's, after the `interval` for which they stay open.
pub(super) fn transaction_timeout_ms(
    worker: &Config,
    connector: &Config,
    interval: Duration,
) -> u32 {
    const DEFAULT: Duration = Duration::from_secs(60);
    let of = |config: &Config, prefix| {
        config.get(&format!("{prefix}{TRANSACTION_TIMEOUT_MS}"))?.trim().parse().ok()
    };
    let default = u32::try_from(DEFAULT.saturating_add(interval).as_millis()).unwrap_or(u32::MAX);
    of(connector, PRODUCER_OVERRIDE).or_else(|| of(worker, "producer.")).unwrap_or(default)
}

/// The consumer of a sink task, without its group.
///
/// # Errors
/// The keys of the connector that do not work.
pub fn consumer(worker: &Config, connector: &Config) -> Result<ConsumerConfig, Vec<ConfigProblem>> {
    let mut config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        session_timeout_ms: SESSION_TIMEOUT_MS,
        ..ConsumerConfig::default()
    };
    pass_over(worker, "consumer.", |key, value| set_consumer(&mut config, key, value));
    apply(connector, CONSUMER_OVERRIDE, |key, value| set_consumer(&mut config, key, value))?;
    Ok(config)
}

fn apply(
    config: &Config,
    prefix: &str,
    mut set: impl FnMut(&str, &str) -> Result<(), SettingError>,
) -> Result<(), Vec<ConfigProblem>> {
    let problems: Vec<ConfigProblem> = with_prefix(config, prefix)
        .iter()
        .filter(|(key, _)| !ClientSecurity::is_key(key))
        .filter_map(|(key, value)| {
            let message = set(key, value.trim()).err()?.to_string();
            Some(ConfigProblem { key: format!("{prefix}{key}"), message })
        })
        .collect();
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}

fn pass_over(
    config: &Config,
    prefix: &str,
    set: impl FnMut(&str, &str) -> Result<(), SettingError>,
) {
    for problem in apply(config, prefix, set).err().unwrap_or_default() {
        tracing::debug!(key = problem.key, "{}", problem.message);
    }
}

#[cfg(test)]
mod tests;
