//! The archive's findings and metrics.

mod standby;

use std::fmt::{self, Display};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use archive::TopicId;
use archive_api::{MAX_CLOCK_SKEW_MS, RECOVERY, RETENTION_SUSPENDED};
use health::node::{Cause, Finding};
use parking_lot::Mutex;
use quorum::MetadataImage;

use super::Archiver;
use super::admin::awaits_recovery;
use super::stores::Counters;
use crate::metrics::text::{Descriptor, counter, gauge, label};

/// A restore point is too old after this many intervals and [`AGE_MARGIN`].
const MAX_AGE_INTERVALS: u32 = 4;
const AGE_MARGIN: Duration = Duration::from_secs(60);
/// An error is reported for this many intervals after it last occurred.
const ERROR_INTERVALS: u32 = 3;
/// The shortest time between two logged errors.
const LOG_INTERVAL_MS: u64 = 10_000;

const RESTORE_POINT: Descriptor = (
    "archive_restore_point_timestamp_seconds",
    "Unix time of the newest complete restore point, or 0",
);
const REQUESTS: Descriptor = ("archive_requests", "Requests to the object store");
const ERRORS: Descriptor = ("archive_errors", "Requests to the object store that failed");
const BYTES: Descriptor = ("archive_bytes", "Bytes written to and read from the object store");
const SIZE: Descriptor =
    ("archive_size_bytes", "Size of the partitions led by this broker at the newest restore point");
const LAG: Descriptor =
    ("archive_lag_records", "Records of the partitions led by this broker that are not archived");
const CACHE: Descriptor = ("archive_cache_bytes", "Memory for records read from the archive");

#[derive(Debug)]
pub(super) struct Problems {
    /// Monotonic times.
    started_ms: u64,
    logged_ms: Mutex<Option<u64>>,
    last_error: Mutex<Option<(String, u64)>>,
    /// The totals of the led partitions at the last sample.
    size_bytes: AtomicU64,
    lag_records: AtomicU64,
}

impl Problems {
    pub(super) fn new(started_ms: u64) -> Self {
        let (logged_ms, last_error, size_bytes, lag_records) = Default::default();
        Self { started_ms, logged_ms, last_error, size_bytes, lag_records }
    }
}

impl Archiver {
    /// Records an error of work that is retried.
    pub(super) fn record_error(&self, error: &dyn Display) {
        let now_ms = self.cluster.clock.monotonic_ms();
        *self.problems.last_error.lock() = Some((error.to_string(), now_ms));
        let mut logged_ms = self.problems.logged_ms.lock();
        if logged_ms.is_none_or(|logged_ms| now_ms >= logged_ms + LOG_INTERVAL_MS) {
            *logged_ms = Some(now_ms);
            tracing::warn!(%error, "the archive has failed; will retry");
        }
    }

    /// Measures the partitions and returns the current problems. Blocks on their locks.
    pub(crate) fn sample(&self) -> Vec<Finding> {
        self.measure_lag();
        let status = self.status();
        let now_ms = self.cluster.clock.monotonic_ms();
        let reported_ms = (self.settings.interval * ERROR_INTERVALS).as_millis() as u64;
        let own_error = self.problems.last_error.lock().clone();
        let own_error = own_error.filter(|(_, at_ms)| now_ms < at_ms + reported_ms);
        let image = self.cluster.image();
        let is_waiting = awaits_recovery(&self.cluster.configs, &image);
        let blocked = match status.restores.get(RECOVERY) {
            Some(recovery) if is_waiting => recovery.message.as_ref(),
            _ => None,
        };
        let blocked = blocked.map(|cause| format!("the recovery cannot start: {cause}"));
        let error = blocked.or(status.error).or(own_error.map(|(error, _)| error));
        let error = error.or(status.sweep_error);
        let failing =
            error.map(|error| (Cause::ArchiveFailing, format!("The archive fails: {error}.")));

        let max_age = self.settings.interval * MAX_AGE_INTERVALS + AGE_MARGIN;
        let uptime = Duration::from_millis(now_ms - self.problems.started_ms);
        let age_ms = status.newest_point.map(|point| self.cluster.clock.now_ms() - point.time_ms);
        let reason = status.partial_reason.map(|it| format!(" The last one is partial: {it}."));
        // A standby takes no restore points, and reports the age of its copies instead.
        let old = match age_problem(age_ms, uptime, max_age) {
            Some(state) if self.stores.own.is_some() && !image.is_standby() => {
                Some((Cause::RestorePointOld, state + reason.as_deref().unwrap_or_default()))
            }
            _ => None,
        };
        let broker = self.cluster.node_id;
        let finding = |(cause, message)| Finding { cause, broker, subject: None, message };
        let damaged = status.damage.map(|damage| (Cause::ArchiveDamaged, format!("{damage}.")));
        let skew = status.skewed_clocks.get(&broker).map(|error_ms| {
            let direction = if *error_ms < 0 { "behind" } else { "ahead of" };
            let seconds = error_ms.abs() / 1_000;
            (Cause::ClockSkew, format!("Its clock is {seconds} s {direction} the cluster's."))
        });
        // Only the primary can resume retention.
        let suspended = if image.is_standby() { None } else { suspended_retention(&image) };
        let standby = self.standby_status().map_or_default(|standby| {
            standby::problems(&standby, self.cluster.clock.now_ms(), uptime, max_age)
        });
        failing
            .into_iter()
            .chain(damaged)
            .chain(skew)
            .chain(old)
            .chain(suspended)
            .chain(standby)
            .map(finding)
            .collect()
    }

    fn measure_lag(&self) {
        let point = self.newest.get();
        let mut size_bytes = 0;
        let mut lag_records = 0;
        let view = self.partitions.view();
        let archived = view.online().filter(|it| it.topic != transactions::TRANSACTIONS_TOPIC);
        if self.stores.own.is_some() {
            for partition in archived {
                let Some(offsets) = partition.consumable() else { continue };
                let entry = point.entry(TopicId(partition.topic_id), partition.index);
                size_bytes += entry.map_or(0, |entry| entry.bytes());
                let archived_end = entry.map_or(0, |entry| entry.end).max(offsets.start);
                lag_records += (offsets.end - archived_end).max(0).unsigned_abs();
            }
        }
        self.problems.size_bytes.store(size_bytes, Ordering::Relaxed);
        self.problems.lag_records.store(lag_records, Ordering::Relaxed);
    }

    /// Appends the metrics.
    pub(crate) fn encode(&self, out: &mut String) -> fmt::Result {
        type Field = fn(&Counters) -> &AtomicU64;
        let operations = self.stores.counters.by_operation();
        let fields: [(_, Field); 3] =
            [(REQUESTS, |it| &it.requests), (ERRORS, |it| &it.errors), (BYTES, |it| &it.bytes)];
        for (descriptor, field) in fields {
            let series = operations.iter().map(|(operation, counters)| {
                (label("operation", operation), field(counters).load(Ordering::Relaxed))
            });
            counter(out, descriptor, series)?;
        }
        if self.stores.own.is_none() {
            return Ok(());
        }
        let point_ms = self.status.lock().newest_point.map_or(0, |point| point.time_ms);
        for (descriptor, value) in [
            (RESTORE_POINT, point_ms.unsigned_abs() / 1_000),
            (SIZE, self.problems.size_bytes.load(Ordering::Relaxed)),
            (LAG, self.problems.lag_records.load(Ordering::Relaxed)),
            (CACHE, self.reads.cached_bytes()),
        ] {
            gauge(out, descriptor, [("", value)].into_iter())?;
        }
        self.standby_status().map_or(Ok(()), |status| standby::encode(out, &status))
    }
}

/// Reports the topics that only grow, so that a restore's suspension is not forgotten.
fn suspended_retention(image: &MetadataImage) -> Option<(Cause, String)> {
    let mut topics = image.topics().iter().filter(|topic| {
        topic
            .configs
            .get(RETENTION_SUSPENDED)
            .is_some_and(|it| it.to_lowercase().parse() == Ok(true))
    });
    let first = &topics.next()?.name;
    let message = match topics.count() {
        0 => format!("Retention is suspended for the topic {first}."),
        more => format!("Retention is suspended for {} topics, such as {first}.", more + 1),
    };
    Some((Cause::RetentionSuspended, message))
}

/// Describes the newest complete point, unless it is recent or not due yet.
fn age_problem(age_ms: Option<i64>, uptime: Duration, max_age: Duration) -> Option<String> {
    match age_ms {
        None if uptime > max_age => Some("No complete restore point is known.".to_owned()),
        Some(ms) if ms > max_age.as_millis() as i64 => {
            Some(format!("The newest complete restore point is {} s old.", ms / 1_000))
        }
        Some(ms) if ms < -MAX_CLOCK_SKEW_MS => Some(format!(
            "The newest complete restore point is dated {} s in the future, so its age is unknown.",
            ms / -1_000
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_missing_old_and_future_points() {
        let max_age = Duration::from_secs(180);
        let problem = |age_ms| age_problem(age_ms, 2 * max_age, max_age);
        assert_eq!(age_problem(None, max_age, max_age), None);
        assert_eq!(problem(Some(180_000)), None);
        assert_eq!(problem(Some(-MAX_CLOCK_SKEW_MS)), None);
        assert!(problem(None).unwrap().starts_with("No complete"));
        assert!(problem(Some(181_000)).unwrap().contains("181 s old"));
        assert!(problem(Some(-3_600_000)).unwrap().contains("3600 s in the future"));
    }
}
