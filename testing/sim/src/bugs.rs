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
        BrokerEpochIgnored: "A replica joins the ISR regardless of its broker epoch (KIP-903).",
        PartitionEpochIgnored: "An ISR change with a stale partition epoch is accepted.",
        ReassignedBeforeInSync: "The new replicas of a reassignment are treated as in sync.",
        OutOfSyncReplicaElected: "Any live replica may lead.",
        BrokersNeverFenced: "Brokers are not fenced when their sessions expire.",
        TopicIdIgnored: "An ISR change for a deleted topic is applied to another topic.",
        LaggingReplicaEligible: "Replicas that have missed commits enter the ELR.",
        UnregisteredStaysEligible: "An unregistered broker stays eligible to lead.",
        EmptyReplicaElected: "An unclean election picks an empty replica although logs exist.",
        RestartedReplicaTrusted: "An eligible replica leads before the others have reported their logs.",
        UnconfirmedReplicaElected: "A restarted replica leads after the timeout, although no other confirms its log.",
        EligibleLogPreferred: "An eligible replica leads although another log continues its own.",
        LongestLogElected: "Logs are compared by their length alone.",
        UncleanElectionIgnoresLogs: "An unclean election picks the first available replica.",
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
        RecoveredTailUnsynced: "A killed process's unsynced writes are treated as durable.",
    }

    /// Bugs in `storage::journal` and its callers.
    JOURNAL {
        CommitUnsynced: "A commit is acknowledged before it is synced.",
        NewSegmentJournaled: "The journal replaces the sync that makes a new file durable.",
        CheckpointSkipsSync: "A checkpoint discards entries without syncing their segments.",
        FailedSyncRetried: "A failed sync is retried, although the kernel has dropped the pages.",
        SyncfsErrorIgnored: "A failed sync of the file system counts as a sync of the segments.",
        DiscardUnsynced: "A checkpoint does not sync the salt that discards its entries.",
        SaltReused: "A generation keeps the salt of the previous one in its file.",
        SaltIgnored: "Replay applies the commits of earlier generations.",
        TornCommitReplayed: "Replay does not verify checksums.",
        OneJournalFileReplayed: "Replay reads only the first file.",
        DeletedSegmentReplayed: "Replay recreates a segment that retention has deleted.",
        TruncatedRecordsReplayed: "A truncation leaves the log's entries in the journal.",
        CompactedRecordsReplayed: "Compaction leaves the old segment's entries in the journal.",
        RemovedLogReplayed: "A log that is removed or moved leaves its entries in the journal.",
        ReleasedDirModified: "A log modifies a directory that another log may now own.",
        StaleEntryJournaled: "An entry is committed although its log was drained since its plan.",
        ReplayUnsynced: "Replay empties the journal without syncing the segments.",
        ReplayedJournalUnsynced: "A replayed journal can reappear after a power failure.",
        JournalClosedEarly: "A clean stop empties the journal without a checkpoint.",
        SyncSkipsBuffer: "The sync of a segment leaves its buffered appends in memory.",
        CheckpointSkipsBuffer: "A checkpoint by `syncfs` leaves buffered appends in memory.",
        BufferedWithoutSpace: "An append is buffered although its write may find the disk full.",
        EveryAppendBuffered: "An append that is acknowledged before its flush is buffered.",
        VersionNotRaised: "An older release can open a directory whose journal has entries.",
    }

    /// Bugs in `storage` that only a cluster exposes.
    STORAGE {
        ReadSkipsSegment: "A read from a closed segment is served from the next one.",
        RemovedPartitionCheckpointed: "A removed partition stays in the checkpoint files.",
        CompactedSegmentUnsynced: "Compaction swaps in a segment before it is durable.",
    }

    /// Bugs in the detection and repair of damaged segments.
    INTEGRITY {
        UnverifiedBytesServed: "Bytes from before a restart are served without a verification.",
        HeadersUnchecked: "Base offsets and leader epochs, which no CRC covers, are not verified.",
        SegmentsNotScrubbed: "Segments are verified only when they are read.",
        LostFirstSegmentIgnored: "A missing first segment is treated as deleted by retention.",
        RepairedSegmentUnsynced: "A repair swaps in a segment before it is durable.",
        RepairFromOneReplica: "A repair asks only one of the other replicas.",
        RemovedReplicaDeleted: "A lower replication factor deletes the removed logs immediately.",
    }

    /// Bugs in the broker's executors. The scenario injects `CopyMistakenForOriginal`.
    BROKER {
        AckBeforeCommit: "A write with acks=all is acknowledged after only the leader's append.",
        DuplicateAckedEarly: "A retried batch is acknowledged before the original is committed.",
        DeposedLeaderAcks: "A leader that loses its leadership acknowledges pending writes.",
        SequencesIgnored: "A leader does not check the sequence numbers of producers.",
        ProducersLost: "A new leader lacks the producer state of replicated records.",
        ResponsesReordered: "A connection sends pending responses in the wrong order.",
        FlushCoversLaterAppends: "Records appended during a sync are treated as durable.",
        TruncationSkipped: "A follower does not perform a truncation.",
        UncommittedServed: "Consumers receive records above the high watermark.",
        UncommittedDeleted: "DeleteRecords deletes uncommitted records.",
        UncommittedCompacted: "Uncommitted records supersede older ones during compaction.",
        InSyncReplicaThrottled: "The replication throttle applies to in-sync replicas.",
        PauseNeverEnds: "A follower does not resume a throttled partition.",
        SnapshotsNotServed: "A node that needs pruned metadata receives no snapshot.",
        UnflushedEpochRecorded: "The broker epoch is stored although records may be unflushed.",
        LogsOpenedUnregistered: "Logs are opened with metadata from before the registration.",
        BootstrapsAgain: "A node that has lost its disk may bootstrap a new cluster.",
        LostMetadataAccepted: "A node starts although its metadata directory was removed.",
        LostLogRecreated: "A removed log that the cluster relies on is recreated empty.",
        UnreadableLogReplaced: "An unreadable log is replaced with an empty one.",
        CopyMistakenForOriginal: "A copy of a disk has the file identities of the original.",
        DirectoryMatchedByName: "Partition directories do not record their topic id.",
        UnknownTopicIdServed: "A request for a deleted topic is served by another topic.",
        StrayLogsKept: "A topic deleted while the broker was down keeps its directories.",
        DeletedLogsKept: "A deleted topic keeps its directories, which its successor then finds.",
        CopiedVoterVotes: "A copy of a voter's directory votes before it has caught up.",
        UnreplicatedTombstonesExpire: "Tombstones expire while a replica is out of sync.",
        AddedPartitionsIgnored: "Partitions that are added to a topic are not opened.",
    }

    /// Bugs in the group coordinator.
    GROUPS {
        GroupWriteAckedEarly: "Offsets and assignments take effect before they are committed.",
        GroupsNotLoaded: "A group coordinator starts without loading its log.",
        UncommittedOffsetsLoaded: "A coordinator serves its predecessor's uncommitted offsets.",
        OutdatedOffsetsServed: "A read-only coordinator serves offsets that may have been replaced.",
        PendingCommitExpired: "An offset expires while a newer one awaits replication.",
        OffsetsMatchedByName: "The offsets of a deleted topic apply to the recreated topic.",
        OldGenerationCommits: "A classic group accepts offsets from any generation.",
        RemovedMemberCommits: "A consumer group accepts offsets from members that it has removed.",
        RevocationNotAwaited: "Any heartbeat is treated as completing all revocations.",
        TargetsNotPersisted: "A group's target assignment is not persisted.",
        StaticMemberRemoved: "A static member's temporary leave is treated as permanent.",
        SessionsNotRestarted: "A new coordinator never expires the members that it has loaded.",
    }

    /// Bugs in the handling of transactions.
    TRANSACTIONS {
        OutcomeFinalBeforeCommit: "A transaction's outcome takes effect before it is committed.",
        TransactionsNotLoaded: "A transaction coordinator starts without loading its log.",
        TransactionTimersIgnored: "A coordinator neither times out transactions nor retries.",
        MarkersNotResumed: "A new coordinator does not complete prepared transactions.",
        VerificationIgnored: "A partition accepts records that are in no transaction.",
        FencedProducerAccepted: "A partition accepts records of a producer reported as fenced.",
        MarkerAckedBeforeCommit: "A marker is acknowledged after only the leader's append.",
        MarkersNotRetried: "A rejected marker is treated as written.",
        OpenTransactionServed: "`read_committed` consumers receive records of open transactions.",
        AbortsNotListed: "`read_committed` consumers do not receive the aborted transactions.",
        OpenTransactionCompacted: "Records of open transactions supersede older ones.",
        UnstableOffsetsServed: "An offset is returned although an open transaction may replace it.",
        TransactionalOffsetsImmediate: "A transactional offset commit takes effect immediately.",
    }

    /// Bugs in the delivery of records to share groups.
    QUEUES {
        AcknowledgementConfirmedEarly: "A leader confirms an acknowledgement before it is stored.",
        ShareStateConfirmedBeforeCommit: "The share coordinator responds before its write is committed.",
        ShareBatchesNotLoaded: "A new leader ignores the acknowledgements after the start offset.",
        AcquiredRecordsStoredAsFinished: "The stored start offset passes records that are only acquired.",
        DeadLettersNotResumed: "A new leader archives records whose dead letters are pending.",
        DeposedShareLeaderWrites: "The share coordinator accepts the writes of a replaced leader.",
        ShareStatePrunedWithoutSnapshot: "The share coordinator deletes records that it still needs.",
        TruncationIgnoredByShareGroup: "A share group skips the offsets that an unclean election reuses.",
    }

    /// Bugs in tiered storage, restore points and restores.
    ARCHIVE {
        ArchiveOwnerIgnored: "A cluster claims the archive of another one.",
        PointOverwritten: "A restore point is committed without a conditional write.",
        FailedUploadCommitted: "A restore point names an object whose upload has failed.",
        TailDroppedEarly: "A restore point omits a tail that it needs.",
        LaggingPartitionIgnored: "A restore point is complete although a partition is behind.",
        UncommittedArchived: "Records above the high watermark are archived.",
        DeposedLeaderCut: "A replaced leader reports its partition for a restore point.",
        PositionsCutLast: "Committed offsets are cut after the records that they refer to.",
        CommitsNotHeld: "Transactions commit during a cut.",
        CommitsNotDrained: "A cut does not wait for the markers of earlier commits.",
        ExpiredHoldAccepted: "A cut counts as consistent although its hold has expired.",
        RetentionNotPaused: "Retention deletes segments between a cut and its upload.",
        CompactionAfterCutIgnored: "Records after a cut may supersede those before it.",
        ExpiredTombstonesIgnored: "The archive keeps a key whose tombstone expired before its upload.",
        ArchivedEpochsIgnored: "The archive keeps records that an unclean election has lost.",
        OpenTransactionChunked: "A chunk includes records of open transactions.",
        ArchivedAbortsOmitted: "A chunk does not list its aborted transactions.",
        UnarchivedSegmentEvicted: "A tiered log removes segments that no chunk has.",
        DamagedChunkEvicted: "A tiered log removes segments without verifying their chunks.",
        ArchivedStartForgotten: "A tiered log starts at its first segment after a restart.",
        ArchivedProducersIgnored: "A replica that starts after the archive lacks the producer state.",
        RecentObjectCollected: "A sweep deletes objects of a retained restore point.",
        PinnedPointCollected: "The restore point of a backup expires.",
        OrphansKept: "A sweep deletes no data.",
        ForeignPointContinued: "A cluster continues the restore points of its clone.",
        DroppedRecordsNotKept: "The records of another history are not kept as a backup.",
        UnknownBackupDropped: "A backup that the metadata lacks is deleted.",
        ClockJumpExpiresPoints: "Restore points expire by the wall clock alone.",
        ClockCorrectionIgnored: "Restore points stay in the future after a clock is corrected.",
        ControllerClockTrusted: "The controller's clock dates restore points, whatever the others show.",
        ArchiveCatchUpSkipped: "A replica leads without the archived records that its log lacks.",
        ChunkContentNotScrubbed: "A scrub does not verify the records of a chunk.",
        ArchiveNotRepaired: "A leader does not upload damaged objects again.",
        ArchiveDamageForgotten: "The restore points that name a damaged object are not marked.",
        BackupNotVerified: "A backup is taken without a check of its objects.",
        RestoreEndedEarly: "A restore ends while an eligible leader lacks records.",
        RestoredTransactionLeftOpen: "A restore does not abort the transactions that were open.",
    }

    /// Bugs in the mirror, in standbys, and in the changes of role.
    STANDBY {
        PointMirroredBeforeObjects: "A mirror commits a point before it copies the objects.",
        MirroredObjectNotVerified: "A mirror writes an object without verifying it.",
        OtherHistoryMirrored: "A mirror continues an archive with the points of another history.",
        UncopiedPointsRetained: "A copy lists the source's older points as restorable.",
        BackupsNotMirrored: "A mirror omits the backups that precede its first point.",
        TopicChangesNotFollowed: "A standby keeps the topics of its first point.",
        RemovedSettingKept: "A standby keeps a setting that the primary has removed.",
        PartialPointsNotFollowed: "A standby's replicas wait for a complete point without a limit.",
        FollowedLogNotCompared: "A standby assumes that its log is a prefix of the archived one.",
        FollowedStartIgnored: "A standby keeps the records that the primary has deleted.",
        RewriteNotFollowed: "A standby keeps a compacted log whose archive has been rewritten.",
        LogsOfOtherHistoryKept: "A fenced primary keeps its logs when it gets an empty archive.",
        WriteAcceptedWhileDemoting: "Partitions accept writes during a demotion.",
        CommitAcceptedWhileDemoting: "A coordinator commits a transaction during a demotion.",
        ChangeAcceptedWhileDemoting: "The controller changes topics and settings during a demotion.",
        FinalPointNotChecked: "A point is final although a log continues after its cut.",
        FinalPointContinued: "A demotion is cancelled after its final point.",
        PromotedBeforeFinalPoint: "A switchover does not wait for the final point.",
        PartialPointPromoted: "A failover uses a partial point without permission.",
        PromotionNotRecorded: "A promotion's point does not name the new primary.",
        PromotionIgnoredByPrimary: "A primary continues after it has seen a later promotion.",
        IncompleteReplicaPromoted: "A replica without the promotion's point joins the first ISR.",
        LateReplicaNotAligned: "A replica that has missed the promotion keeps its log.",
        PromotedLogNotFlushed: "A replica reports the promotion's point before it is durable.",
        PromotedEpochNotRaised: "A promoted cluster uses the former primary's leader epochs.",
        OrphanedTransactionLeftOpen: "A promoted cluster does not abort the open transactions.",
        ProducerIdsReusedAfterFailover: "A failover assigns the former primary's producer ids again.",
        ProducerIdBlockKept: "A former primary uses its old block of producer ids after a promotion.",
    }

    /// Bugs in the Streams runtime, and one in its model of Kafka.
    STREAMS {
        StateOverridesGroup: "A task resumes from its state's position after an edit or rollback.",
        ResetIgnored: "A stateful task ignores a reset of the group's offsets.",
        StatePositionIgnored: "A task ignores its state's position when the group's offset has expired.",
        OriginsIgnoreReset: "Rewound input is dropped as a duplicate after a repartition topic.",
        OutdatedGlobalKept: "A global table resumes after its tombstones have been compacted away.",
        OutdatedStoreKept: "A store resumes after its tombstones have been compacted away.",
        CleanupPolicyUnchecked: "An existing changelog keeps `cleanup.policy=delete`.",
        ChangelogsOutsideTransaction: "`at_least_once` writes changelogs without a transaction.",
        OriginsIgnored: "Readers of a repartition topic do not drop duplicates.",
        ResultsUnflushed: "A commit does not wait for the results.",
        AbortedVisible: "Consumers receive the records of aborted transactions.",
    }

    /// Bugs in Streams that only declared apps expose.
    STREAMS_JOBS {
        RoutesIgnored: "A worker reads an input directly although another one has rerouted it.",
        RestartEndsLoad: "A table's initial load ends when its task restarts.",
        ManifestNotReplaced: "The manifest keeps describing the state from before a reset.",
        RebuildKeepsOffsets: "A rebuild continues from the offsets of the deleted state.",
        RebuildRepeatsEvents: "A rebuild writes a stream's results again without a warning.",
        OutdatedRowsKept: "A rebuild leaves the rows that the edited app does not compute.",
    }

    /// Bugs in Streams that only SQL apps expose.
    STREAMS_SQL {
        CommitWithoutFlush: "A commit does not flush the batch processors.",
        StateNotWrittenBack: "A batch processor's changes never reach its stores.",
        DeletionsNotWrittenBack: "The keys that a batch processor deletes stay in its stores.",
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
