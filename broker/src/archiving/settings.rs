//! The archive's static configs.

use std::time::Duration;

use archive_api::Target;

use crate::config::{BrokerKey, Configs, keys};

/// A chunk has at least this many blocks, which are the unit of reading.
const BLOCKS_PER_CHUNK: u64 = 16;
/// The longest time between two sweeps.
const MAX_SWEEP_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// An object that stays inaccessible for this many intervals needs an administrator.
const STALL_INTERVALS: u32 = 3;
/// A multiple of `archive.commit.hold.ms`, which bounds a round trip to all brokers.
const PROMOTION_GRACE_HOLDS: u32 = 5;

#[derive(Debug, Clone)]
pub(super) struct Settings {
    pub(super) interval: Duration,
    pub(super) retention_ms: i64,
    pub(super) chunk_bytes: u64,
    pub(super) chunk_ms: i64,
    pub(super) cache_bytes: u64,
    pub(super) commit_hold: Duration,
    pub(super) request_timeout: Duration,
    pub(super) min_free_disk_percent: i64,
    pub(super) scrub_interval_ms: i64,
    pub(super) scrub_bytes_per_second: u64,
    pub(super) backup_verify_bytes: u64,
    pub(super) recovery_target: Target,
    pub(super) recovery_brokers: Option<usize>,
}

impl Settings {
    pub(super) fn from_configs(configs: &Configs) -> Self {
        let long = |key: BrokerKey<i64>| configs.static_value(key);
        let millis = |key: BrokerKey<i64>| Duration::from_millis(long(key).unsigned_abs());
        let backup = configs.static_value(keys::ARCHIVE_RECOVERY_BACKUP);
        Self {
            interval: millis(keys::ARCHIVE_INTERVAL_MS),
            retention_ms: long(keys::ARCHIVE_RETENTION_MS),
            chunk_bytes: long(keys::ARCHIVE_CHUNK_BYTES).unsigned_abs(),
            chunk_ms: long(keys::ARCHIVE_CHUNK_MS),
            cache_bytes: long(keys::ARCHIVE_CACHE_BYTES).unsigned_abs(),
            commit_hold: millis(keys::ARCHIVE_COMMIT_HOLD_MS),
            request_timeout: millis(keys::ARCHIVE_REQUEST_TIMEOUT_MS),
            min_free_disk_percent: long(keys::ARCHIVE_MIN_FREE_DISK_PERCENT),
            scrub_interval_ms: long(keys::ARCHIVE_SCRUB_INTERVAL_MS),
            scrub_bytes_per_second: long(keys::ARCHIVE_SCRUB_BYTES_PER_SECOND).unsigned_abs(),
            backup_verify_bytes: long(keys::ARCHIVE_BACKUP_VERIFY_BYTES).unsigned_abs(),
            recovery_target: Target {
                backup: Some(backup).filter(|name| !name.is_empty()),
                time_ms: configs.static_value(keys::ARCHIVE_RECOVERY_TIME_MS),
                allows_partial: configs.static_value(keys::ARCHIVE_RECOVERY_ALLOW_PARTIAL),
            },
            recovery_brokers: configs
                .static_value(keys::ARCHIVE_RECOVERY_BROKERS)
                .map(|count| count as usize),
        }
    }

    pub(super) fn block_bytes(&self) -> usize {
        (self.chunk_bytes / BLOCKS_PER_CHUNK) as usize
    }

    /// Returns the longest time that a broker's uploads for one point can take: an interval each for
    /// chunks and tails, and the requests that are in flight at the end of each.
    pub(super) fn upload_timeout(&self) -> Duration {
        2 * self.interval + 4 * self.request_timeout
    }

    /// Returns the pause between two checks, or between attempts after an error.
    pub(super) fn tick(&self) -> Duration {
        (self.interval / 4).min(Duration::from_secs(1))
    }

    /// Returns the time after which an inaccessible object stalls a restore.
    pub(super) fn stall_timeout(&self) -> Duration {
        self.interval * STALL_INTERVALS
    }

    /// Returns the time for which a failover waits for a last copy from the peer, and a promotion for all
    /// replicas.
    pub(super) fn promotion_grace(&self) -> Duration {
        self.commit_hold * PROMOTION_GRACE_HOLDS
    }

    pub(super) fn sweep_interval(&self) -> Duration {
        let share_of_retention = Duration::from_millis(self.retention_ms.unsigned_abs() / 8);
        share_of_retention.min(MAX_SWEEP_INTERVAL).max(self.interval)
    }
}
