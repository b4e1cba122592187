//! Heartbeat records, which only advance the offset.

use std::time::{Duration, Instant};

use connect_api::{ConnectRecord, DataError, Schema, SchemaBuilder, Value};

use super::Output;
use crate::envelope::{now_us, structure};
use crate::error::Failure;
use crate::settings::Settings;

/// Maximum time that the stored offset may lag the position when heartbeats are off.
const MAX_SILENCE: Duration = Duration::from_secs(10);

impl Output {
    /// Unless the configuration asks for heartbeats, the record is empty, and the worker only
    /// stores its offset.
    pub(crate) fn heartbeat(&mut self) -> Result<(), Failure> {
        self.last_heartbeat = Instant::now();
        let settings = &self.shared.settings;
        let record = settings.heartbeat.map(|_| record(settings)).transpose()?;
        self.push(record.unwrap_or_default());
        Ok(())
    }

    pub(crate) fn heartbeat_if_due(&mut self, now: Instant) -> Result<(), Failure> {
        let is_due = match self.shared.settings.heartbeat {
            Some(interval) => now >= self.last_heartbeat + interval,
            None => self.ahead_since.is_some_and(|since| now >= since + MAX_SILENCE),
        };
        if is_due && !self.is_full() { self.heartbeat() } else { Ok(()) }
    }

    /// Returns the interval for checking whether a heartbeat is due.
    pub(crate) fn ticks(&self) -> tokio::time::Interval {
        let second = Duration::from_secs(1);
        let mut ticks = tokio::time::interval(
            self.shared.settings.heartbeat.map_or(second, |time| second.min(time)),
        );
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        ticks
    }
}

fn record(settings: &Settings) -> Result<ConnectRecord, DataError> {
    let one = |name: &str, field: &str, schema, value| {
        let name = format!("io.debezium.connector.common.{name}");
        structure(
            &SchemaBuilder::structure().name(name).version(1).field(field, schema).build(),
            vec![value],
        )
    };
    Ok(ConnectRecord {
        topic: (&settings.heartbeat_topic).into(),
        kafka_partition: Some(0),
        key: one("ServerNameKey", "serverName", Schema::string(), Value::string(&settings.prefix))?,
        value: one("Heartbeat", "ts_ms", Schema::int64(), Value::Int64(now_us() / 1000))?,
        ..ConnectRecord::default()
    })
}
