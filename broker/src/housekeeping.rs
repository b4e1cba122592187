//! Periodic tasks: retention, producer expiry, checkpoints and traffic averages.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at};
use tokio_util::sync::CancellationToken;

use crate::clock::Clock;
use crate::config::{BrokerKey, Configs, keys};
use crate::image_cell::ImageCell;
use crate::metrics::Metrics;
use crate::partition::Partitions;
use crate::traffic::SAMPLE_INTERVAL;

/// Default for `log.flush.scheduler.interval.ms`.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// How long a segment file may lack records that are durable in the journal.
const WRITE_BUFFERS_INTERVAL: Duration = Duration::from_secs(2);
const DISCARDED_INTERVAL: Duration = Duration::from_secs(10);
/// Effectively infinite.
const NEVER: Duration = Duration::from_secs(u32::MAX as u64);

/// The services that housekeeping and compaction use.
pub(crate) struct Maintenance {
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) configs: Arc<Configs>,
    pub(crate) image: Arc<ImageCell>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: Arc<Metrics>,
}

pub(crate) async fn run(logs: Arc<Maintenance>, shutdown: CancellationToken) {
    let every = |key: BrokerKey<i64>| match u64::try_from(logs.configs.static_value(key)) {
        Ok(period_ms @ 1..) => ticks(Duration::from_millis(period_ms)),
        _ => ticks(NEVER),
    };
    let mut retention = every(keys::LOG_RETENTION_CHECK_INTERVAL_MS);
    let mut checkpoint = every(keys::LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS);
    let mut discarded = ticks(DISCARDED_INTERVAL);
    let mut traffic = ticks(SAMPLE_INTERVAL);
    let mut flush = ticks(flush_interval(&logs.configs));
    let mut buffers = ticks(WRITE_BUFFERS_INTERVAL);
    let mut high_watermarks = every(keys::REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS);
    loop {
        let work = tokio::select! {
            _ = retention.tick() => Work::Retention,
            _ = discarded.tick() => Work::Discarded,
            _ = checkpoint.tick() => Work::Checkpoint,
            _ = high_watermarks.tick() => Work::HighWatermarks,
            _ = flush.tick() => Work::Flush,
            _ = buffers.tick() => Work::WriteBuffers,
            _ = traffic.tick() => Work::Traffic,
            () = shutdown.cancelled() => return,
        };
        let logs = Arc::clone(&logs);
        // These tasks scan all partitions and mostly do file I/O, so use a blocking thread.
        let result = tokio::task::spawn_blocking(move || work.run(&logs)).await;
        if let Err(error) = result {
            tracing::error!(%error, "housekeeping failed; will retry");
        }
    }
}

/// Returns the interval for checking topics' `flush.ms`.
fn flush_interval(configs: &Configs) -> Duration {
    let key = keys::LOG_FLUSH_SCHEDULER_INTERVAL_MS;
    match u64::try_from(configs.static_value(key)) {
        Ok(period_ms @ 1..) if configs.is_static(key) => Duration::from_millis(period_ms),
        _ => FLUSH_INTERVAL,
    }
}

fn ticks(period: Duration) -> Interval {
    // Delay the first run, since clients may already have written records with old timestamps.
    let mut ticks = interval_at(Instant::now() + period, period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

#[derive(Debug, Clone, Copy)]
enum Work {
    Flush,
    WriteBuffers,
    Traffic,
    Retention,
    Discarded,
    Checkpoint,
    HighWatermarks,
}

impl Work {
    fn run(self, logs: &Maintenance) {
        match self {
            Self::Flush => logs.partitions.flush_overdue(logs.clock.monotonic_ms()),
            Self::WriteBuffers => {
                if let Err(error) = logs.partitions.write_buffers() {
                    tracing::error!(%error, "failed to write buffered records; the journal has them");
                }
            }
            Self::Traffic => logs.partitions.sample_traffic(logs.clock.monotonic_ms()),
            Self::Retention => {
                let expiration_ms =
                    logs.configs.broker(&logs.image.load(), keys::PRODUCER_ID_EXPIRATION_MS);
                logs.partitions.clean_up(logs.clock.now_ms(), expiration_ms);
            }
            Self::Discarded => {
                let retention_ms =
                    logs.configs.broker(&logs.image.load(), keys::LOG_DISCARDED_RETENTION_MS);
                logs.partitions.review_discarded(&logs.metrics.damage, retention_ms);
            }
            Self::HighWatermarks => {
                logs.partitions.fail_removed_directories();
                if let Err(error) = logs.partitions.checkpoint_high_watermarks() {
                    tracing::warn!(%error, "failed to write the high watermarks' checkpoint");
                }
                if let Err(error) = logs.partitions.checkpoint_unreplicated_logs() {
                    tracing::warn!(%error, "failed to write the recovery points' checkpoint");
                }
            }
            Self::Checkpoint => {
                if let Err(error) = logs.partitions.checkpoint() {
                    tracing::warn!(%error, "failed to write checkpoints; the next start recovers more");
                }
            }
        }
    }
}
