//! Problems that a node detects in its own measurements.

mod detector;
mod observation;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

pub use detector::{Detector, SAMPLE_INTERVAL, STALL_TIMEOUT, SUSTAINED_SAMPLES, is_almost_full};
pub use observation::{DirectoryState, FollowerState, Latency, Observation, PartitionLoad};

/// A kind of problem. Its name is the `cause` label of `vltava_broker_problems`.
///
/// The causes that concern a group are ordered with the most serious first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// A log directory or a log cannot be used.
    LogsOffline,
    /// A log directory rejects writes for lack of space, or soon will.
    DiskFull,
    /// Stored records are damaged or missing, and have not been repaired yet.
    DamagedRecords,
    /// Flushes of a log directory are slow, or one has not returned.
    SlowDisk,
    /// A follower delays acknowledgements or falls behind.
    SlowFollower,
    /// One partition receives most of the traffic of a busy topic.
    HotPartition,
    /// A quota delays a client for much of the time.
    ThrottledClient,
    /// A listener's certificate expires soon or has expired.
    CertificateExpiring,
    /// Requests to the archive's store fail, or the archive cannot be used.
    ArchiveFailing,
    /// The newest complete restore point is several intervals old.
    RestorePointOld,
    /// A restore has suspended the retention of topics, so they only grow.
    RetentionSuspended,
    /// The newest restore point or a backup names a missing or corrupt object.
    ArchiveDamaged,
    /// The node's clock differs from those of the others.
    ClockSkew,
    /// A standby cannot follow its peer's archive, or a primary cannot check it.
    StandbyFailing,
    /// The newest complete restore point in the standby's region is several intervals old.
    StandbyBehind,
    /// A share group's delivery state cannot be read or written.
    ShareStateUnavailable,
    /// A share group's dead letters cannot be written.
    ShareDeadLettersBlocked,
    /// A share group has skipped records at the delivery limit, without dead letters.
    ShareRecordsSkipped,
    /// Records were deleted before a share group finished them.
    ShareRecordsLost,
    /// Most records of a share group fail.
    ShareRecordsFailing,
    /// Most deliveries to a share group end because their locks expire.
    ShareLocksExpiring,
    /// A share group has recent dead letters.
    ShareDeadLetters,
    /// A cause that a later release added.
    #[serde(other)]
    Other,
}

impl Cause {
    /// Returns the name that reports, metrics and logs use.
    pub fn name(self) -> &'static str {
        match self {
            Self::LogsOffline => "logs_offline",
            Self::DiskFull => "disk_full",
            Self::DamagedRecords => "damaged_records",
            Self::SlowDisk => "slow_disk",
            Self::SlowFollower => "slow_follower",
            Self::HotPartition => "hot_partition",
            Self::ThrottledClient => "throttled_client",
            Self::CertificateExpiring => "certificate_expiring",
            Self::ArchiveFailing => "archive_failing",
            Self::RestorePointOld => "restore_point_old",
            Self::RetentionSuspended => "retention_suspended",
            Self::ArchiveDamaged => "archive_damaged",
            Self::ClockSkew => "clock_skew",
            Self::StandbyFailing => "standby_failing",
            Self::StandbyBehind => "standby_behind",
            Self::ShareStateUnavailable => "share_state_unavailable",
            Self::ShareDeadLettersBlocked => "share_dead_letters_blocked",
            Self::ShareRecordsSkipped => "share_records_skipped",
            Self::ShareRecordsLost => "share_records_lost",
            Self::ShareRecordsFailing => "share_records_failing",
            Self::ShareLocksExpiring => "share_locks_expiring",
            Self::ShareDeadLetters => "share_dead_letters",
            Self::Other => "other",
        }
    }

    /// Returns whether the problem is a share group's rather than the cluster's.
    pub fn concerns_group(self) -> bool {
        matches!(
            self,
            Self::ShareStateUnavailable
                | Self::ShareDeadLettersBlocked
                | Self::ShareRecordsSkipped
                | Self::ShareRecordsLost
                | Self::ShareRecordsFailing
                | Self::ShareLocksExpiring
                | Self::ShareDeadLetters
        )
    }
}

/// A problem that a node currently observes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub cause: Cause,
    /// The broker at fault, which for a slow follower is not the one that reports it.
    pub broker: i32,
    /// The directory, listener, topic, group or principal, if the cause has one.
    pub subject: Option<String>,
    /// A sentence with the evidence.
    pub message: String,
}

impl Finding {
    /// Returns the topic that the finding names, if any.
    pub fn topic(&self) -> Option<&str> {
        if self.cause == Cause::HotPartition { self.subject.as_deref() } else { None }
    }

    /// Returns the group that the finding names, if any.
    pub fn group(&self) -> Option<&str> {
        if self.cause.concerns_group() { self.subject.as_deref() } else { None }
    }
}
