//! Supported producer and consumer keys.

use client::{AutoOffsetReset, Compression, ConsumerConfig, Isolation, ProducerConfig};

pub(super) const TRANSACTION_TIMEOUT_MS: &str = "transaction.timeout.ms";
pub(super) const BATCH_SIZE: &str = "batch.size";
pub(super) const BOOTSTRAP: &str = "bootstrap.servers";
/// The client always tries every address of a host.
const DNS_LOOKUP: (&str, &str) = ("client.dns.lookup", "use_all_dns_ips");

#[derive(Debug, thiserror::Error)]
pub(crate) enum SettingError {
    #[error(
        "this worker's {client} has no configuration {key}; remove it to use the worker's setting"
    )]
    Unknown { client: &'static str, key: String },
    #[error("Invalid value {value} for configuration {key}: {why}")]
    Invalid { key: String, value: String, why: String },
}

fn number<T: std::str::FromStr>(key: &str, value: &str, into: &mut T) -> Result<(), SettingError> {
    match value.parse() {
        Ok(number) => {
            *into = number;
            Ok(())
        }
        Err(_) => Err(invalid(key, value, "Not a number".to_owned())),
    }
}

fn invalid_choice(key: &str, value: &str, choices: &str) -> SettingError {
    invalid(key, value, format!("String must be one of: {choices}"))
}

fn invalid(key: &str, value: &str, reason: String) -> SettingError {
    SettingError::Invalid { key: key.to_owned(), value: value.to_owned(), why: reason }
}

pub(crate) fn set_producer(
    config: &mut ProducerConfig,
    key: &str,
    value: &str,
) -> Result<(), SettingError> {
    match key {
        "linger.ms" => number(key, value, &mut config.linger_ms),
        BATCH_SIZE => number(key, value, &mut config.batch_size_bytes),
        "buffer.memory" => number(key, value, &mut config.buffer_bytes),
        "max.request.size" => number(key, value, &mut config.max_request_bytes),
        "max.block.ms" => number(key, value, &mut config.max_block_ms),
        "delivery.timeout.ms" => number(key, value, &mut config.delivery_timeout_ms),
        "max.in.flight.requests.per.connection" => number(key, value, &mut config.max_in_flight),
        // This key configures transactions, so it is only validated here.
        TRANSACTION_TIMEOUT_MS => number(key, value, &mut 0u32),
        "compression.type" => {
            config.compression = match value {
                "none" => Compression::None,
                "gzip" => Compression::Gzip,
                "snappy" => Compression::Snappy,
                "lz4" => Compression::Lz4,
                "zstd" => Compression::Zstd,
                _ => return Err(invalid_choice(key, value, "none, gzip, snappy, lz4, zstd")),
            };
            Ok(())
        }
        _ if (key, value) == DNS_LOOKUP => Ok(()),
        _ => Err(SettingError::Unknown { client: "producer", key: key.to_owned() }),
    }
}

pub(crate) fn set_consumer(
    config: &mut ConsumerConfig,
    key: &str,
    value: &str,
) -> Result<(), SettingError> {
    match key {
        "max.poll.records" => number(key, value, &mut config.max_poll_records),
        "max.poll.interval.ms" => number(key, value, &mut config.max_poll_interval_ms),
        "session.timeout.ms" => number(key, value, &mut config.session_timeout_ms),
        "heartbeat.interval.ms" => number(key, value, &mut config.heartbeat_interval_ms),
        "fetch.max.wait.ms" => number(key, value, &mut config.fetch_max_wait_ms),
        "fetch.min.bytes" => number(key, value, &mut config.fetch_min_bytes),
        "fetch.max.bytes" => number(key, value, &mut config.fetch_max_bytes),
        "max.partition.fetch.bytes" => number(key, value, &mut config.max_partition_fetch_bytes),
        "auto.offset.reset" => {
            config.auto_offset_reset = match value {
                "earliest" => AutoOffsetReset::Earliest,
                "latest" => AutoOffsetReset::Latest,
                "none" => AutoOffsetReset::None,
                _ => return Err(invalid_choice(key, value, "earliest, latest, none")),
            };
            Ok(())
        }
        "isolation.level" => {
            config.isolation = match value {
                "read_uncommitted" => Isolation::ReadUncommitted,
                "read_committed" => Isolation::ReadCommitted,
                _ => return Err(invalid_choice(key, value, "read_uncommitted, read_committed")),
            };
            Ok(())
        }
        // `Role` applies this to the client.
        BOOTSTRAP => Ok(()),
        _ if (key, value) == DNS_LOOKUP => Ok(()),
        _ => Err(SettingError::Unknown { client: "consumer", key: key.to_owned() }),
    }
}
