//! The catalog of planted bugs, which the simulations must detect.
//!
//! Each constant has the name that `planted!` uses at the bug's site, so one search finds both.

use std::fmt;

/// A deliberate bug in the product's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bug {
    pub name: &'static str,
    pub description: &'static str,
}

impl Bug {
    /// Returns whether this bug is active on the current thread.
    pub fn is_active(self) -> bool {
        planted_bugs::is_active(self.name)
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Calls `run` while `bug` is active on the current thread.
pub fn with<T>(bug: Option<Bug>, run: impl FnOnce() -> T) -> T {
    planted_bugs::activate(bug.map(|bug| bug.name));
    let result = run();
    planted_bugs::activate(None);
    result
}

/// Declares a constant for each bug, and a slice for each component.
macro_rules! catalog {
    ($($(#[$doc:meta])* $component:ident { $($bug:ident: $description:literal,)* })*) => {$(
        $(#[$doc])*
        pub const $component: &[Bug] = &[$($bug),*];
        $(
            #[doc = $description]
            #[allow(non_upper_case_globals)]
            pub const $bug: Bug = Bug { name: stringify!($bug), description: $description };
        )*
    )*};
}

catalog! {
    /// Bugs in `replica`.
    REPLICA {
        CommitWithoutFollowers: "A leader commits unreplicated records.",
        TruncateToWatermark: "A new follower truncates to its high watermark (KIP-101).",
        LeaderEpochIgnored: "Leader epochs in requests and responses are ignored.",
        ProgressResetOnAssignment: "Every assignment resets the progress of followers.",
        ProgressKeptAcrossEpochs: "Follower progress is kept although another node led in between.",
        MaximalIsrIgnored: "Pending ISR additions do not hold back the high watermark.",
        EarlyIsrShrink: "A lagging follower stops counting before the controller has removed it.",
        FetchBeforeFlush: "A follower fetches past its flushed offset.",
        FollowerEpochIgnored: "A leader ignores the broker epochs of followers (KIP-903).",
        JoinBeforeCaughtUp: "A follower joins the ISR below the high watermark.",
        DivergenceIgnored: "A leader does not check followers for divergence.",
        StaleHighWatermarkListed: "A new leader reports its high watermark immediately (KIP-207).",
        ElrIgnored: "A leader commits although the ELR is non-empty (KIP-966).",
        CommittedNeverTruncated: "A follower keeps committed records after an unclean election.",
        LostDiskKeepsProgress: "A follower that fetches out of range keeps its progress.",
    }

    /// Bugs in `quorum::controller`.
    CONTROLLER {
        EmptyDiskInSync: "A broker with a replaced disk is treated as having lost nothing.",
        StaleDiskInSync: "A broker with an old copy of its disk is treated as having lost nothing.",
        LeaderEpochNotBumped: "A leader that registers again keeps its leader epoch.",
        BrokerEpochIgnored: "A replica joins the ISR regardless of its broker epoch (KIP-903).",
        PartitionEpochIgnored: "An ISR change with a stale partition epoch is accepted.",
        ReassignedBeforeInSync: "The new replicas of a reassignment are treated as in sync.",
        OutOfSyncReplicaElected: "Any live replica may lead.",
        BrokersNeverFenced: "Brokers are not fenced when their sessions expire.",
        TopicIdIgnored: "An ISR change for a deleted topic is applied to another topic.",
        LaggingReplicaEligible: "Replicas that have missed commits enter the ELR.",
        UnregisteredStaysEligible: "An unregistered broker stays eligible to lead.",
        EmptyReplicaElected: "An unclean election picks an empty replica although logs exist.",
    }

    /// Bugs in `quorum::raft` and its executor, `quorum::node`.
    RAFT {
        VoteNotDurable: "A restart loses the epoch and the vote.",
        CommitOfOlderEpoch: "A leader commits frames of an older epoch once a majority has them.",
        TruncateCommitted: "A follower truncates committed frames.",
        ObserverCounted: "Every fetch counts towards the majority, even an observer's.",
        OverlappingVoterChanges: "A voter change starts before the previous one is committed.",
        DirectoryIdIgnored: "Voters are identified by node id alone.",
        LeaderTruncates: "A leader truncates its log where a follower diverges.",
        DeposedLeaderResponds: "A deposed leader completes pending requests as if it still led.",
        AckBeforeMajority: "A leader responds as soon as its own disk has the records.",
    }

    /// Bugs in the tables of `quorum::image`.
    TABLES {
        SnapshotOmitsAcls: "A snapshot omits the ACLs.",
        SnapshotOmitsCredentials: "A snapshot omits the SCRAM credentials.",
        SnapshotOmitsTokens: "A snapshot omits the delegation tokens.",
        SnapshotOmitsQuotas: "A snapshot omits the quotas.",
        SnapshotKeepsRows: "Installing the leader's snapshot keeps rows that were removed.",
        RemovalNotReplayed: "Only the active controller applies the removal of a row.",
    }

    /// Bugs in `storage` that crashes of a single log expose. The scenario injects the first two.
    LOG_CRASH {
        SyncDoesNothing: "The disk reports a successful sync without syncing.",
        AckBeforeSync: "Records are acknowledged before they are synced.",
        TailCrcUnchecked: "Recovery skips the CRC check of unflushed batches, which may be torn.",
        SegmentNamesUnsynced: "A flush does not sync the entries of the partition directory.",
        TopicIdUnsynced: "A log's first flush does not sync the topic id file.",
        PartitionDirUnsynced: "A log's first flush does not sync its entry in the log directory.",
        TailAbortsLost: "Recovery does not index the aborts in the unflushed tail.",
        SnapshotOmitsTransactions: "A producer snapshot omits open transactions.",
        AbortIndexNotTruncated: "A transaction stays aborted when its marker is truncated.",
    }

    /// Bugs in `storage` that only a cluster exposes.
    STORAGE {
        ReadSkipsSegment: "A read from a closed segment is served from the next one.",
        ReleasedDirModified: "A log modifies a directory that another log may now own.",
        RemovedPartitionCheckpointed: "A removed partition stays in the checkpoint files.",
        CompactedSegmentUnsynced: "Compaction swaps in a segment before it is durable.",
        ConcurrentFlushes: "A flush does not wait for an in-flight flush of the same log.",
        FailedSyncRetried: "A failed sync is retried, although the kernel has dropped the pages.",
    }

    /// Bugs in `connect-group`.
    CONNECT_GROUP {
        LeaseStartsAtResponse: "The lease starts at the response instead of at the request.",
        ExpiredLeaseRenewed: "A heartbeat renews an expired lease.",
        RebalanceTimeoutIgnored: "Heartbeats extend the lease past the rebalance timeout.",
        JoinBeforeStopped: "A worker rejoins while revoked jobs are still stopping.",
        ResumeAfterMissedGeneration: "Suspended jobs resume regardless of missed generations.",
        StartBeforeCaughtUp: "A worker starts jobs before reading its assignment's configs.",
        StaleJobsKeepRunning: "Jobs of a lost membership may run under the next one.",
        NoRejoinAfterRevocation: "A worker does not rejoin after a revocation.",
        RebalanceDelayNeverEnds: "The leader does not rejoin when a missing worker's delay ends.",
        AssignWhileRevoking: "The leader assigns a job in the round in which it revokes it.",
        SuspensionNeverEnds: "A suspended worker never joins the next generation.",
    }
}
