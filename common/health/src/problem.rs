//! The kinds of problem, each with its severity, label, alert and next step.

use serde::Serialize;

use crate::Health;
use crate::node::Cause;

macro_rules! kinds {
    ($($kind:ident: $health:ident, $label:literal, $alert:expr, $next_step:literal;)*) => {
        /// A kind of problem. Causes are ordered before their symptoms.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
        #[serde(rename_all = "snake_case")]
        pub enum Kind {
            $($kind),*
        }

        impl Kind {
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            pub fn health(self) -> Health {
                match self { $(Self::$kind => Health::$health),* }
            }

            pub fn label(self) -> &'static str {
                match self { $(Self::$kind => $label),* }
            }

            /// Returns the alert whose runbook covers the problem.
            pub fn alert(self) -> Option<&'static str> {
                match self { $(Self::$kind => $alert),* }
            }

            pub fn next_step(self) -> &'static str {
                match self { $(Self::$kind => $next_step),* }
            }
        }
    };
}

kinds! {
    NoController: Failing, "No controller", Some("VltavaNoActiveController"),
        "Start or reconnect the voters until a majority is running.";
    BrokerDown: Failing, "Down", Some("VltavaBrokerDown"),
        "Check its process, machine and network. Restart it if it is frozen.";
    LogsOffline: Failing, "Logs offline", Some("VltavaLogsOffline"),
        "Find the error in its log. Stop it, repair the disk or run `vltava repair DATA_DIR`, and start it.";
    DiskFull: Failing, "Disk full", Some("VltavaDiskAlmostFull"),
        "Expand the volume, or lower the retention of the largest topics.";
    DamagedRecords: Failing, "Damaged records", Some("VltavaDamagedRecords"),
        "Start any offline replica; a repair from it is automatic. Otherwise, the broker's log names the lost offsets.";
    SlowDisk: Degraded, "Slow disk", Some("VltavaSlowDisk"),
        "Check the volume's latency and limits, or move partitions off it.";
    Isolated: Degraded, "Isolated", Some("VltavaBrokerDown"),
        "Check its network path to the controllers.";
    SlowFollower: Degraded, "Slow follower", Some("VltavaSlowFollower"),
        "Check its network, its CPU and any replication throttle.";
    OutOfSync: Degraded, "Out of sync", Some("VltavaUnderReplicatedPartitions"),
        "After a restart or reassignment, let it catch up. Otherwise read its log.";
    Leaderless: Failing, "No leader", Some("VltavaOfflinePartitions"),
        "Start the replica that was last in sync.";
    ArchiveFailing: Degraded, "Archive failing", Some("VltavaArchiveFailing"),
        "Check the store, its credentials and its permissions. Uploads then resume automatically.";
    ArchiveDamaged: Degraded, "Archive damaged", Some("VltavaArchiveDamaged"),
        "Restore the object from the bucket's versions, or replace the backups that need it.";
    ClockSkew: Degraded, "Clock skew", Some("VltavaClockSkew"),
        "Synchronize the node's clock.";
    RestorePointOld: Degraded, "Restore point old", Some("VltavaRestorePointOld"),
        "Restore any offline partition, and check that uploads keep up with the producers.";
    StandbyFailing: Degraded, "Standby failing", Some("VltavaStandbyFailing"),
        "Check the store of the peer's archive and its credentials, unless the error names another remedy.";
    StandbyBehind: Degraded, "Standby behind", Some("VltavaStandbyBehind"),
        "Check that the primary takes complete restore points, and that the standby runs and keeps up.";
    RetentionSuspended: Degraded, "Retention suspended", Some("VltavaRetentionSuspended"),
        "Read the restored records or raise their retention, then run `vltava backup resume-retention`.";
    HotPartition: Degraded, "Hot partition", Some("VltavaHotPartition"),
        "Find the dominant key, and choose keys that spread the load.";
    ThrottledClient: Degraded, "Throttled", Some("VltavaClientThrottled"),
        "Raise its quota, or reduce its traffic.";
    CertificateExpiring: Degraded, "Certificate expiring", Some("VltavaCertificateExpiring"),
        "Renew the certificate.";
    Warning: Degraded, "Warning", None,
        "Read its log for details.";
    InvalidManifest: Failing, "Stalled", Some("VltavaObjectsStalled"),
        "Correct the manifest.";
    ConnectorFailed: Failing, "Failed", Some("VltavaConnectorFailed"),
        "Fix the cause, then restart the failed tasks.";
    ConnectorFailing: Failing, "Failing records", Some("VltavaConnectorFailingRecords"),
        "Find the cause in its dead letters, or set errors.log.enable=true.";
    ConnectorStalled: Failing, "Blocked", Some("VltavaConnectorStalled"),
        "Check the external system. The connector then resumes automatically.";
    AppFailed: Failing, "Failed", Some("VltavaStreamsFailing"),
        "Correct the app or its input. The worker's log has the full error.";
    AppFailing: Failing, "Failing records", Some("VltavaStreamsFailingRecords"),
        "Review the dead letters, fix the cause and replay them.";
    AppStalled: Failing, "Blocked", Some("VltavaStreamsStalled"),
        "Check its workers, and the services that they wait for.";
    Unreachable: Degraded, "Unreachable", Some("VltavaWorkerDown"),
        "Check that it is running and that the console can reach it.";
    DataProblem: Degraded, "Data problem", Some("VltavaDataProblem"),
        "Fix the cause and correct the data. Then reset it, or run `vltava dismiss`.";
    Waiting: Degraded, "Waiting", None,
        "Resolve the cause. Processing then resumes automatically.";
    Paused: Degraded, "Paused", None,
        "Resume the connector.";
    QueueBlocked: Failing, "Blocked", Some("VltavaShareGroupBlocked"),
        "Check the leaders and in-sync replicas of __share_group_state. If the state is lost, stop the consumers and reset the group's offsets.";
    DeadLettersBlocked: Failing, "Blocked", Some("VltavaShareGroupDeadLettersFailing"),
        "Repair the dead-letter topic, or choose another. Delivery then resumes automatically.";
    RecordsSkipped: Failing, "Records skipped", Some("VltavaShareGroupSkippedRecords"),
        "Fix the consumers, and resend the offsets that the broker has logged. Give the group a dead-letter topic to keep such records.";
    RecordsLost: Failing, "Records lost", Some("VltavaConsumerGroupLostRecords"),
        "Raise the retention, reset the offsets and resend the missing records.";
    QueueFailing: Failing, "Failing records", Some("VltavaShareGroupFailingRecords"),
        "Find the cause in the consumers' logs. Then replay the dead letters, or resend the records.";
    LocksExpiring: Degraded, "Locks expiring", Some("VltavaShareGroupLocksExpiring"),
        "Lower the consumers' max.poll.records, renew the locks, or raise share.record.lock.duration.ms.";
    PastEnd: Degraded, "Out of range", None,
        "Reset the offset. Otherwise it can skip the records up to that offset.";
    NoConsumers: Degraded, "No consumers", Some("VltavaConsumerGroupStalled"),
        "Start its consumers, or delete the group if it is no longer used.";
    NotStarted: Degraded, "Not started", None,
        "Check the logs for members that restart or time out.";
    GroupStuck: Failing, "Stuck", Some("VltavaConsumerGroupStalled"),
        "Inspect that record, and check the consumer's log and commit interval.";
    OpenTransaction: Degraded, "Open transaction", Some("VltavaConsumerGroupStalled"),
        "Let its producer commit or abort it, or end it with `vltava kafka-transactions`.";
    NoCommits: Degraded, "No commits", Some("VltavaConsumerGroupStalled"),
        "Check whether the consumer hangs, and whether it commits offsets.";
    Behind: Degraded, "Behind", Some("VltavaConsumerGroupLagging"),
        "If the lag keeps growing, add consumers or tasks, up to one per partition except in a share group.";
    FailedRecords: Degraded, "Failed records", None,
        "Review the dead letters, fix the cause and replay them.";
}

impl Kind {
    /// Returns whether an unavailable topic explains this problem of its reader or writer.
    pub fn follows_from_outage(self) -> bool {
        matches!(
            self,
            Self::ConnectorStalled
                | Self::AppStalled
                | Self::Waiting
                | Self::NotStarted
                | Self::QueueBlocked
                | Self::GroupStuck
                | Self::OpenTransaction
                | Self::NoCommits
                | Self::Behind
        )
    }
}

impl From<Cause> for Kind {
    fn from(cause: Cause) -> Self {
        match cause {
            Cause::LogsOffline => Self::LogsOffline,
            Cause::DiskFull => Self::DiskFull,
            Cause::DamagedRecords => Self::DamagedRecords,
            Cause::SlowDisk => Self::SlowDisk,
            Cause::SlowFollower => Self::SlowFollower,
            Cause::HotPartition => Self::HotPartition,
            Cause::ThrottledClient => Self::ThrottledClient,
            Cause::CertificateExpiring => Self::CertificateExpiring,
            Cause::ArchiveFailing => Self::ArchiveFailing,
            Cause::ArchiveDamaged => Self::ArchiveDamaged,
            Cause::ClockSkew => Self::ClockSkew,
            Cause::RestorePointOld => Self::RestorePointOld,
            Cause::StandbyFailing => Self::StandbyFailing,
            Cause::StandbyBehind => Self::StandbyBehind,
            Cause::RetentionSuspended => Self::RetentionSuspended,
            Cause::ShareStateUnavailable => Self::QueueBlocked,
            Cause::ShareDeadLettersBlocked => Self::DeadLettersBlocked,
            Cause::ShareRecordsSkipped => Self::RecordsSkipped,
            Cause::ShareRecordsLost => Self::RecordsLost,
            Cause::ShareRecordsFailing => Self::QueueFailing,
            Cause::ShareLocksExpiring => Self::LocksExpiring,
            Cause::ShareDeadLetters => Self::FailedRecords,
            Cause::Other => Self::Warning,
        }
    }
}
