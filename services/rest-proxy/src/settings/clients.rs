//! Kafka client properties, optionally prefixed with `producer.`, `consumer.` or `client.`.

use std::time::Duration;

use client::{
    Acks, AutoOffsetReset, ClientConfig, Compression, ConsumerConfig, Isolation, ProducerConfig,
};
use transport::{Properties, SettingsError};

use super::{ConsumerDefaults, Keys, MAX_BYTES, MAX_MS};

const ANY: std::ops::RangeInclusive<u32> = 0..=i32::MAX as u32;

pub(super) fn client(
    properties: &Properties,
    bootstrap: &str,
) -> Result<ClientConfig, SettingsError> {
    let keys = Keys::new(properties, &["client.", ""]);
    let id = keys.text("client.id").unwrap_or("rest-proxy");
    let mut config = ClientConfig::new(bootstrap).with_client_id(id);
    config.validate().map_err(|error| SettingsError::new("bootstrap.servers", error))?;
    config.request_timeout_ms = keys.number("request.timeout.ms", 30_000, ANY)?;
    config.retry_timeout_ms = keys.number("default.api.timeout.ms", 15_000, ANY)?;
    config.metadata_max_age_ms = keys.number("metadata.max.age.ms", 30_000, ANY)?;
    Ok(config)
}

pub(super) fn producer(properties: &Properties) -> Result<ProducerConfig, SettingsError> {
    let keys = Keys::new(properties, &["producer.", "client.", ""]);
    let acks = "all or 1: a record is answered only when it is acknowledged";
    let acks = keys.parsed("acks", acks, |text| match text {
        "all" | "-1" => Some(Acks::All),
        "1" => Some(Acks::Leader),
        _ => None,
    })?;
    let codecs = "none, gzip, snappy, lz4 or zstd";
    let compression = keys.parsed("compression.type", codecs, |text| match text {
        "none" => Some(Compression::None),
        other => Compression::from_name(other),
    })?;
    let max_request_bytes = keys.number("max.request.size", 1 << 20, 1..=MAX_BYTES)?;
    let acks = acks.unwrap_or(Acks::All);
    let idempotent = keys.flag("enable.idempotence", true)? && acks == Acks::All;
    let in_flight = keys.number("max.in.flight.requests.per.connection", 5, 1..=1_000)?;
    Ok(ProducerConfig {
        acks,
        linger_ms: keys.number("linger.ms", 0, ANY)?,
        batch_size_bytes: keys
            .number("batch.size", 128 << 10, 0..=MAX_BYTES)?
            .min(max_request_bytes),
        compression: compression.unwrap_or_default(),
        idempotent,
        // Without idempotence, retries could reorder batches.
        max_in_flight: if idempotent { in_flight } else { 1 },
        buffer_bytes: keys.number(
            "buffer.memory",
            max_request_bytes.max(8 << 20),
            1..=MAX_BYTES,
        )?,
        max_request_bytes,
        max_block_ms: keys.number("max.block.ms", 15_000, ANY)?,
        delivery_timeout_ms: keys.number("delivery.timeout.ms", 30_000, ANY)?,
    })
}

/// Parses a lowercase value.
pub(crate) fn offset_reset(text: &str) -> Option<AutoOffsetReset> {
    match text {
        "earliest" | "smallest" => Some(AutoOffsetReset::Earliest),
        "latest" | "largest" => Some(AutoOffsetReset::Latest),
        "none" => Some(AutoOffsetReset::None),
        _ => None,
    }
}

pub(super) fn consumer(properties: &Properties) -> Result<ConsumerDefaults, SettingsError> {
    let keys = Keys::new(properties, &["consumer.", "client.", ""]);
    let prefixed = Keys::new(properties, &["consumer."]);
    let defaults = ConsumerConfig::default();
    let isolation =
        keys.parsed("isolation.level", "read_committed or read_uncommitted", |text| match text {
            "read_committed" => Some(Isolation::ReadCommitted),
            "read_uncommitted" => Some(Isolation::ReadUncommitted),
            _ => None,
        })?;
    let reset = keys.parsed("auto.offset.reset", "earliest, latest or none", offset_reset)?;
    let session_timeout_ms = keys.number("session.timeout.ms", defaults.session_timeout_ms, ANY)?;
    let heartbeat_ms = defaults.heartbeat_interval_ms.min(session_timeout_ms / 3);
    let config = ConsumerConfig {
        auto_offset_reset: reset.unwrap_or(defaults.auto_offset_reset),
        isolation: isolation.unwrap_or(defaults.isolation),
        max_poll_records: keys.number("max.poll.records", 1_000, 1..=100_000)?,
        max_poll_interval_ms: keys.number(
            "max.poll.interval.ms",
            defaults.max_poll_interval_ms,
            ANY,
        )?,
        session_timeout_ms,
        heartbeat_interval_ms: keys.number("heartbeat.interval.ms", heartbeat_ms, ANY)?,
        fetch_min_bytes: keys.number("fetch.min.bytes", 1, -1..=i32::MAX)?.max(1).unsigned_abs(),
        ..defaults
    };
    let time = |keys: Keys<'_>, key, default| {
        keys.number(key, default, 0..=MAX_MS).map(Duration::from_millis)
    };
    Ok(ConsumerDefaults {
        config,
        auto_commit: keys.flag("enable.auto.commit", true)?,
        commit_interval: time(keys, "auto.commit.interval.ms", 5_000)?,
        wait: time(prefixed, "request.timeout.ms", 1_000)?,
        response_bytes: prefixed.number("request.max.bytes", 8 << 20, 1..=MAX_BYTES)?,
        buffer_bytes: prefixed.number("instance.buffer.bytes", 4 << 20, 1..=MAX_BYTES)?,
    })
}
