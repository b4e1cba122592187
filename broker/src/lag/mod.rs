//! Consumer lag metrics.
//!
//! A partition's leader exports its lag, because the age of a record is in the log. The leader
//! collects [`positions`] from the group coordinators with Kafka's standard requests, which older
//! brokers also serve, and then builds a [`report`] from its logs.
//!
//! Only a scrape starts a measurement. Produce, Fetch and OffsetCommit do no work for it.

mod coordinator;
mod positions;
mod progress;
mod report;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use self::report::Reporter;
use crate::clock::Clock;
use crate::cluster::Cluster;
use crate::partition::Partitions;
use crate::platform::Instant;

/// Minimum pause between measurements.
const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// The pause is also this multiple of the last measurement's duration, which bounds the share of
/// time spent measuring however often the broker is scraped.
const INTERVAL_FACTOR: u32 = 10;
/// Age at which a measurement is no longer exported.
const MAX_AGE: Duration = Duration::from_secs(150);

/// The inputs of a measurement.
pub(crate) struct Sources {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) clock: Arc<dyn Clock>,
    /// The value of `group.lag.metrics.max.partitions`.
    pub(crate) limit: usize,
}

#[derive(Debug, Default)]
pub(crate) struct LagMetrics {
    /// Locked for the duration of a measurement.
    reporter: Arc<tokio::sync::Mutex<Reporter>>,
    latest: Mutex<Option<Measurement>>,
}

#[derive(Debug)]
struct Measurement {
    text: String,
    finished: Instant,
    interval: Duration,
}

impl LagMetrics {
    /// Measures the lag, unless a measurement is recent or in progress.
    pub(crate) async fn refresh(self: Arc<Self>, sources: Sources) {
        let Ok(mut reporter) = Arc::clone(&self.reporter).try_lock_owned() else { return };
        if sources.limit == 0 {
            *self.latest.lock() = None;
            return;
        }
        if self.latest.lock().as_ref().is_some_and(|last| last.finished.elapsed() < last.interval) {
            return;
        }
        let started = Instant::now();
        let positions = positions::collect(&sources).await;
        let measure = move || {
            let text = reporter.report(&positions, sources.limit, &*sources.clock).to_string();
            let interval = (started.elapsed() * INTERVAL_FACTOR).clamp(MIN_INTERVAL, MAX_AGE / 3);
            *self.latest.lock() = Some(Measurement { text, finished: Instant::now(), interval });
        };
        tokio::task::spawn_blocking(measure).await.ok();
    }

    /// Returns the latest measurement as OpenMetrics text, without the end marker.
    pub(crate) fn text(&self) -> String {
        let latest = self.latest.lock();
        let fresh = latest.as_ref().filter(|last| last.finished.elapsed() < MAX_AGE);
        fresh.map_or_default(|last| last.text.clone())
    }
}
