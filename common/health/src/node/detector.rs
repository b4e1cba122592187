//! The rules that turn a sliding window of observations into findings.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::{Cause, DirectoryState, Finding, FollowerState, Latency, Observation, PartitionLoad};

/// The time between observations.
pub const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// The number of successive samples that distinguish a problem from a burst.
pub const SUSTAINED_SAMPLES: usize = 4;
/// Longer than [`SUSTAINED_SAMPLES`], because a quiet node does not write in every interval.
const WINDOW_SAMPLES: usize = 10;
/// The maximum number of findings with a topic or principal, for each cause.
const MAX_SUBJECTS: usize = 20;

/// A volume is nearly full if it is below both limits.
const MIN_FREE_PERCENT: i64 = 5;
const MIN_FREE_BYTES: i64 = 1 << 30;

const SLOW_FLUSH: Duration = Duration::from_millis(200);
/// An acknowledgement can wait for two of the follower's flushes. This is more than twice
/// [`SLOW_FLUSH`], so a follower that is slow because of its disk also reports the disk.
const SLOW_ACK: Duration = Duration::from_millis(500);
/// The age at which an unfinished flush or acknowledgement counts as stalled.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// A node that was suspended itself observes a stall once.
const STALLED_SAMPLES: usize = 2;
/// The number of successive samples between which a follower's backlog must grow.
const GROWING_SAMPLES: usize = 5;

/// A partition is busy if it reaches either rate.
const BUSY_BYTES_PER_SECOND: f64 = 1_048_576.0;
const BUSY_RECORDS_PER_SECOND: f64 = 1_000.0;
const HOT_SHARE: f64 = 0.8;
const MIN_COMPARED_PARTITIONS: usize = 3;

const THROTTLED_RATIO: f64 = 0.5;

/// Detects the problems of one node.
#[derive(Debug)]
pub struct Detector {
    node: i32,
    certificate_warning: Duration,
    /// The newest first.
    window: VecDeque<Observation>,
}

impl Detector {
    /// Creates a detector that reports certificates `certificate_warning` before they expire.
    pub fn new(node: i32, certificate_warning: Duration) -> Self {
        Self { node, certificate_warning, window: VecDeque::new() }
    }

    /// Adds an observation and returns the current findings, ordered by cause.
    pub fn observe(&mut self, mut observation: Observation) -> Vec<Finding> {
        observation.busiest_partitions.retain(|_, load| is_hot(load));
        let clients = std::mem::take(&mut observation.clients);
        self.window.truncate(WINDOW_SAMPLES - 1);
        self.window.push_front(observation);
        let latest = &self.window[0];

        let mut findings = Vec::from_iter(self.offline_logs(latest));
        for (path, state) in &latest.directories {
            if state.has_failed {
                let message = format!("Log directory {path} has failed.");
                findings.push(self.finding(Cause::LogsOffline, path, message));
            } else {
                findings.extend(self.full_disk(path, state));
                findings.extend(self.slow_disk(path));
            }
        }
        // An isolated leader would blame all its followers.
        if latest.has_controller {
            findings.extend(latest.followers.keys().filter_map(|id| self.slow_follower(*id)));
        }
        let loads = latest.busiest_partitions.iter();
        let hot = loads.filter_map(|(topic, load)| self.hot_partition(topic, load));
        findings.extend(hot.take(MAX_SUBJECTS));

        let mut principals = BTreeSet::new();
        let throttled = clients.iter().filter(|client| client.throttled_ratio >= THROTTLED_RATIO);
        let distinct = throttled.filter(|client| principals.insert(client.principal.as_str()));
        for client in distinct.take(MAX_SUBJECTS) {
            let message = format!(
                "A quota throttles client {:?} of {} for {:.0}% of the time.",
                client.client_id,
                client.principal,
                client.throttled_ratio * 100.0
            );
            findings.push(self.finding(Cause::ThrottledClient, &client.principal, message));
        }
        for (listener, seconds) in &latest.certificates {
            findings.extend(self.expiring_certificate(listener, *seconds));
        }
        findings.sort_by_key(|finding| finding.cause);
        findings
    }

    /// Returns whether the node has served for enough samples to detect logs that it cannot open.
    pub fn is_conclusive(&self) -> bool {
        self.window.iter().take_while(|sample| !sample.is_starting).count() >= STALLED_SAMPLES
    }

    fn finding(&self, cause: Cause, subject: &str, message: String) -> Finding {
        Finding { cause, broker: self.node, subject: Some(subject.to_owned()), message }
    }

    fn directory(&self, path: &str) -> impl Iterator<Item = DirectoryState> + Clone {
        self.window.iter().map_while(move |sample| sample.directories.get(path).copied())
    }

    /// Reports offline logs, unless a failed or full directory explains them.
    fn offline_logs(&self, latest: &Observation) -> Option<Finding> {
        let is_explained = latest.directories.values().any(|dir| dir.has_failed || dir.was_full);
        // A lost log is offline for a moment, until an empty one replaces it.
        let offline = self.window.iter().take_while(|sample| sample.offline_logs > 0);
        (offline.count() >= STALLED_SAMPLES && !is_explained).then(|| Finding {
            cause: Cause::LogsOffline,
            broker: self.node,
            subject: None,
            message: format!("{} of the broker's logs cannot be opened.", latest.offline_logs),
        })
    }

    fn full_disk(&self, path: &str, latest: &DirectoryState) -> Option<Finding> {
        let message = if self.directory(path).take(SUSTAINED_SAMPLES).any(|dir| dir.was_full) {
            format!("Log directory {path} is full and rejects writes.")
        } else {
            let (total, free) = latest.space?;
            if !is_almost_full(free, total) {
                return None;
            }
            format!("Log directory {path} has only {} MiB free.", free >> 20)
        };
        Some(self.finding(Cause::DiskFull, path, message))
    }

    fn slow_disk(&self, path: &str) -> Option<Finding> {
        let flushes = self.directory(path).map(|dir| dir.flushes);
        let message = if let Some(age) = stall(flushes.clone()) {
            format!("A write to log directory {path} has not finished for {} s.", age.as_secs())
        } else {
            let mean_ms = sustained_latency(flushes, SLOW_FLUSH)?.as_millis();
            format!("Flushes of log directory {path} take {mean_ms} ms on average.")
        };
        Some(self.finding(Cause::SlowDisk, path, message))
    }

    fn slow_follower(&self, id: i32) -> Option<Finding> {
        let samples = self.window.iter().map_while(|sample| sample.followers.get(&id));
        let active: Vec<_> = samples.clone().take_while(|state| state.is_active).collect();
        let leader = self.node;
        let message = if let Some(age) = stall(samples.map(|state| state.acks)) {
            let seconds = age.as_secs();
            format!("Broker {id} has not acknowledged records of broker {leader} for {seconds} s.")
        } else if is_falling_behind(&active) {
            let records = active[0].backlog_records;
            format!("Broker {id} is {records} records behind broker {leader}, and the lag grows.")
        } else {
            // The large fetches of a catch-up delay the replicas that are already in sync.
            let missing =
                |state: &FollowerState| state.backlog_records.saturating_add(state.moving_records);
            let steady = active.windows(2).filter(|pair| missing(pair[0]) >= missing(pair[1]));
            let mean_ms = sustained_latency(steady.map(|pair| pair[0].acks), SLOW_ACK)?.as_millis();
            format!("Broker {id} takes {mean_ms} ms to acknowledge records of broker {leader}.")
        };
        Some(Finding { cause: Cause::SlowFollower, broker: id, subject: None, message })
    }

    fn hot_partition(&self, topic: &str, load: &PartitionLoad) -> Option<Finding> {
        let loads = self.window.iter().map_while(|sample| sample.busiest_partitions.get(topic));
        if loads.take_while(|past| past.partition == load.partition).count() < SUSTAINED_SAMPLES {
            return None;
        }
        let message = format!(
            "Partition {} of {topic} receives {:.0} records/s, which is {:.0}% of the traffic of \
             the topic's {} partitions on broker {}.",
            load.partition,
            load.records_per_second,
            load.share * 100.0,
            load.compared,
            self.node
        );
        Some(self.finding(Cause::HotPartition, topic, message))
    }

    fn expiring_certificate(&self, listener: &str, seconds: i64) -> Option<Finding> {
        let state = match u64::try_from(seconds) {
            Ok(seconds) if seconds > self.certificate_warning.as_secs() => return None,
            Ok(seconds @ 1..) => format!("expires within {} h", seconds.div_ceil(3_600)),
            _ => "has expired".to_owned(),
        };
        let message = format!("The certificate of listener {listener} {state}.");
        Some(self.finding(Cause::CertificateExpiring, listener, message))
    }
}

/// Returns whether a volume is nearly full. Negative sizes mean unknown, as in DescribeLogDirs.
pub fn is_almost_full(free_bytes: i64, total_bytes: i64) -> bool {
    (0..MIN_FREE_BYTES.min(total_bytes / 100 * MIN_FREE_PERCENT)).contains(&free_bytes)
}

fn is_hot(load: &PartitionLoad) -> bool {
    let is_busy = load.bytes_per_second >= BUSY_BYTES_PER_SECOND
        || load.records_per_second >= BUSY_RECORDS_PER_SECOND;
    is_busy && load.share >= HOT_SHARE && load.compared >= MIN_COMPARED_PARTITIONS
}

fn is_falling_behind(samples: &[&FollowerState]) -> bool {
    let pairs = samples.windows(2);
    let growing = pairs.take_while(|pair| pair[0].backlog_records > pair[1].backlog_records);
    growing.count() + 1 >= GROWING_SAMPLES
}

/// Returns the age of a stalled operation.
fn stall(samples: impl Iterator<Item = Latency>) -> Option<Duration> {
    sustained(samples.map(|latency| latency.pending), STALL_TIMEOUT, STALLED_SAMPLES)
}

/// Returns the latest mean if it has stayed at or above `threshold`. Skips idle intervals.
fn sustained_latency(
    samples: impl Iterator<Item = Latency>,
    threshold: Duration,
) -> Option<Duration> {
    let means = samples.filter_map(|latency| latency.estimate(threshold));
    sustained(means, threshold, SUSTAINED_SAMPLES)
}

/// Returns the first value if the first `count` values all reach `threshold`.
fn sustained(
    values: impl Iterator<Item = Duration>,
    threshold: Duration,
    count: usize,
) -> Option<Duration> {
    let mut high = values.take_while(|value| *value >= threshold).peekable();
    let first = *high.peek()?;
    (high.count() >= count).then_some(first)
}
