//! The scenario that exposes each planted bug.

use super::Scenario::{self, *};
use crate::bugs::*;

/// A bug, and how to find it.
#[derive(Debug, Clone, Copy)]
pub struct Detection {
    pub bug: Bug,
    pub scenario: Scenario,
    /// Whether finding it takes too many seeds for the test stage `mutations`.
    pub is_rare: bool,
}

/// The bugs that the default scenario of their component does not find.
const SCENARIOS: &[(Scenario, &[Bug])] = &[
    (
        PowerLoss,
        &[
            FetchBeforeFlush,
            UnflushedEpochRecorded,
            FlushCoversLaterAppends,
            SegmentNamesUnsynced,
            TopicIdUnsynced,
            CompactedSegmentUnsynced,
        ],
    ),
    (
        Partitions,
        &[
            TruncateToWatermark,
            LeaderEpochIgnored,
            MaximalIsrIgnored,
            EarlyIsrShrink,
            JoinBeforeCaughtUp,
            DivergenceIgnored,
            StaleHighWatermarkListed,
            BrokersNeverFenced,
            TruncationSkipped,
            DuplicateAckedEarly,
        ],
    ),
    (
        Disks,
        &[
            StaleDiskInSync,
            LogsOpenedUnregistered,
            BootstrapsAgain,
            LostMetadataAccepted,
            CopyMistakenForOriginal,
            LostLogRecreated,
            UnreadableLogReplaced,
            SnapshotsNotServed,
        ],
    ),
    (
        Replacements,
        &[
            FollowerEpochIgnored,
            LostDiskKeepsProgress,
            EmptyDiskInSync,
            BrokerEpochIgnored,
            UnregisteredStaysEligible,
        ],
    ),
    (
        Rollbacks,
        &[
            RestartedReplicaTrusted,
            UnconfirmedReplicaElected,
            EligibleLogPreferred,
            CopiedVoterVotes,
        ],
    ),
    (Reassignments, &[ReassignedBeforeInSync]),
    (
        Elections,
        &[
            ProgressKeptAcrossEpochs,
            PartitionEpochIgnored,
            UncommittedCompacted,
            DeposedLeaderAcks,
            DeposedLeaderResponds,
        ],
    ),
    (
        Topics,
        &[
            TopicIdIgnored,
            DirectoryMatchedByName,
            UnknownTopicIdServed,
            StrayLogsKept,
            DeletedLogsKept,
            OffsetsMatchedByName,
            AddedPartitionsIgnored,
            RemovedPartitionCheckpointed,
        ],
    ),
    (Throttles, &[InSyncReplicaThrottled, PauseNeverEnds]),
    (AnyLeader, &[EmptyReplicaElected]),
    (
        Tiering,
        &[
            UnarchivedSegmentEvicted,
            ArchivedStartForgotten,
            ArchivedProducersIgnored,
            RestoreEndedEarly,
            UnreplicatedTombstonesExpire,
        ],
    ),
    (
        UncleanArchive,
        &[
            ArchivedEpochsIgnored,
            ArchiveCatchUpSkipped,
            LongestLogElected,
            UncleanElectionIgnoresLogs,
        ],
    ),
    (
        DamagedArchive,
        &[
            ForeignPointContinued,
            DroppedRecordsNotKept,
            UnknownBackupDropped,
            ClockJumpExpiresPoints,
            ClockCorrectionIgnored,
            ControllerClockTrusted,
            ChunkContentNotScrubbed,
            ArchiveNotRepaired,
            ArchiveDamageForgotten,
            BackupNotVerified,
            DamagedChunkEvicted,
        ],
    ),
];

/// The bugs that few seeds detect. `sim rates` estimates the share of seeds for each bug.
const RARE: &[Bug] = &[
    BrokerEpochIgnored,
    FollowerEpochIgnored,
    LeaderEpochIgnored,
    ProgressKeptAcrossEpochs,
    MaximalIsrIgnored,
    DivergenceIgnored,
    JoinBeforeCaughtUp,
    ElrIgnored,
    CommittedNeverTruncated,
    UnconfirmedReplicaElected,
    LongestLogElected,
    UncleanElectionIgnoresLogs,
    UnreplicatedTombstonesExpire,
    StaleDiskInSync,
    TopicIdIgnored,
    UnregisteredStaysEligible,
    EmptyReplicaElected,
    FlushCoversLaterAppends,
    ResponsesReordered,
    UncommittedDeleted,
    UnflushedEpochRecorded,
    LostMetadataAccepted,
    CopyMistakenForOriginal,
    UnreadableLogReplaced,
    DeposedShareLeaderWrites,
    TruncationIgnoredByShareGroup,
    RemovedReplicaDeleted,
    DamagedChunkEvicted,
    LogsOfOtherHistoryKept,
    CommitAcceptedWhileDemoting,
    FinalPointNotChecked,
    ProducerIdBlockKept,
    OrphanedTransactionLeftOpen,
];

/// Returns every bug that the cluster simulation must detect.
pub fn detections() -> Vec<Detection> {
    let components = [
        (Kills, REPLICA),
        (Kills, CONTROLLER),
        (Kills, STORAGE),
        (Kills, BROKER),
        (Kills, &[DeposedLeaderResponds, AckBeforeMajority]),
        (Kills, &[SegmentNamesUnsynced, TopicIdUnsynced]),
        (Damage, INTEGRITY),
        (Groups, GROUPS),
        (Transactions, TRANSACTIONS),
        (Queues, QUEUES),
        (RestorePoints, ARCHIVE),
        (Standby, STANDBY),
    ];
    let detection = |default, bug: Bug| {
        let listed = SCENARIOS.iter().find(|(_, bugs)| bugs.contains(&bug));
        let scenario = listed.map_or(default, |(scenario, _)| *scenario);
        Detection { bug, scenario, is_rare: RARE.contains(&bug) }
    };
    let all = components
        .into_iter()
        .flat_map(|(default, bugs)| bugs.iter().map(move |bug| (default, *bug)));
    all.map(|(default, bug)| detection(default, bug)).collect()
}
