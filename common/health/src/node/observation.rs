//! The measurements of one sampling interval.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::report::ClientTraffic;

/// A node's measurements since the previous observation.
#[derive(Debug, Clone, Default)]
pub struct Observation {
    pub has_controller: bool,
    /// Whether the node does not serve clients yet, and may not have opened its logs.
    pub is_starting: bool,
    /// By path.
    pub directories: BTreeMap<String, DirectoryState>,
    /// The number of local replicas without a usable log.
    pub offline_logs: u64,
    /// By broker id.
    pub followers: BTreeMap<i32, FollowerState>,
    /// The busiest partition of each topic, if this node leads it.
    pub busiest_partitions: BTreeMap<String, PartitionLoad>,
    /// The traffic over the last [`super::SUSTAINED_SAMPLES`] intervals.
    pub clients: Vec<ClientTraffic>,
    /// The seconds until each listener's certificate expires, negative once it has expired.
    pub certificates: BTreeMap<String, i64>,
}

/// The durations of operations of one kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Latency {
    /// The number of finished operations.
    pub count: u64,
    /// The sum of their durations.
    pub total: Duration,
    /// The age of the oldest unfinished operation.
    pub pending: Duration,
}

impl Latency {
    pub fn merge(&mut self, other: Self) {
        self.count += other.count;
        self.total += other.total;
        self.pending = self.pending.max(other.pending);
    }

    /// Returns the mean, or `None` if the interval does not show how it compares with `threshold`.
    pub(super) fn estimate(self, threshold: Duration) -> Option<Duration> {
        match self.count {
            0 => (self.pending >= threshold).then_some(self.pending),
            count => Some(self.total.div_f64(count as f64)),
        }
    }
}

#[derive(Debug, Clone, Copy, Default)]
pub struct DirectoryState {
    pub has_failed: bool,
    /// Whether it rejected writes for lack of space at any time in the interval.
    pub was_full: bool,
    /// The volume's total and free bytes.
    pub space: Option<(i64, i64)>,
    pub flushes: Latency,
}

/// A broker's progress in the partitions that this node leads.
#[derive(Debug, Clone, Copy, Default)]
pub struct FollowerState {
    /// Whether the broker is unfenced and not shutting down.
    pub is_active: bool,
    /// The time from an append to its acknowledgement by an in-sync replica.
    pub acks: Latency,
    /// The records that out-of-sync replicas lack, apart from `moving_records`.
    pub backlog_records: i64,
    /// The records that throttled replicas and those of a reassignment lack.
    pub moving_records: i64,
}

/// The appends to a partition, compared with its topic's other replicas on the same node.
#[derive(Debug, Clone, Copy, Default)]
pub struct PartitionLoad {
    pub partition: i32,
    pub records_per_second: f64,
    pub bytes_per_second: f64,
    /// Its share, from 0 to 1, of the records of the compared partitions.
    pub share: f64,
    /// The number of compared partitions, including this one.
    pub compared: usize,
}
