//! Bugs injected into the broker code that drives the state machines.

use crate::bugs;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    /// A produce with acks=all is acknowledged after only the leader's append.
    AnswersBeforeCommit,
    /// An offset commit is acknowledged after only the coordinator's append.
    GroupAnswersEarly,
    /// A new leader lacks the producer state of replicated records.
    ProducersForgotten,
    /// A group coordinator serves requests before loading its log.
    CoordinatorServesUnloaded,
    /// A node that needs pruned records receives no snapshot.
    NoSnapshots,
    /// The broker epoch is persisted although acknowledged data may be unflushed.
    EpochNotedUnflushed,
    /// Logs are opened using metadata from before this process registered.
    OpensBeforeRegistered,
    /// A pending produce is acknowledged when its leader loses leadership.
    LostLeaderAcknowledges,
    /// A truncation is recorded but not performed.
    NeverTruncates,
    /// A follower serves uncommitted records to consumers.
    FollowerServesAll,
    /// DeleteRecords deletes uncommitted records.
    DeletesUncommitted,
    /// A coordinator accepts offset commits from any generation.
    CommitsUnfenced,
    /// A coordinator serves its predecessor's uncommitted writes.
    CoordinatorServesUncommitted,
    /// An offset expires while a newer one awaits replication.
    ExpiresByWhatIsCommitted,
    /// A coordinator that cannot commit its log serves offsets although newer ones may have been
    /// acknowledged.
    ShowsOldOffsets,
    /// Partition directories are matched by topic name instead of id.
    FoldersByName,
    /// Client requests are matched by topic name instead of id.
    ServesByName,
    /// A topic deleted while the broker was down keeps its directory.
    DeletionForgotten,
    /// A recreated topic's logs are opened before its predecessor's are removed.
    OpensBeforeRemoving,
    /// Offsets committed for a deleted topic apply to the recreated topic.
    OffsetsByName,
    /// In-sync replicas are throttled.
    InSyncThrottled,
    /// Throttled fetches never resume.
    PauseNeverEnds,
    /// Partitions that are added to a topic are not hosted.
    AddedPartitionsIgnored,
    /// A node that lost its disk may bootstrap a new cluster.
    FoundsAgain,
    /// A node starts although its metadata directory was emptied.
    EmptiedFolderAccepted,
    /// A killed process's unsynced writes are treated as durable after a restart.
    FoundIsNotSynced,
    /// A copy of a disk is accepted as the original.
    CopyPassesForOriginal,
    /// Two flushes of one log may run at the same time.
    FlushesAtOnce,
    /// A failed sync is retried, and the second result is trusted.
    FailedSyncRetried,
    /// Checkpoints use a stale partition list, ignoring topic changes.
    StaleCheckpoints,
    /// A removed partition directory is replaced with an empty log, although the cluster relies on
    /// its data.
    RemovedFolderAccepted,
    /// An unreadable log is moved aside and replaced with an empty one.
    UnreadableLogReplaced,
    /// Housekeeping continues on a log whose directory now belongs to another topic.
    CleansAfterLeaving,
    /// Checkpoints list partitions whose directories were removed.
    RemovedStayInCheckpoints,
    /// The directory entries of a new log's files are not synced.
    FileNamesUnsynced,
    /// A new log's topic id file is not synced.
    TopicIdUnsynced,
    /// A new log's entry in its parent directory is not synced.
    FolderNameUnsynced,
    /// Uncommitted records supersede older ones during compaction.
    CompactsUncommitted,
    /// A compacted segment is not synced before it replaces the originals.
    CompactedUnsynced,
    /// Any heartbeat is treated as acknowledging all pending revocations.
    SilenceIsConsent,
    /// A consumer group's target assignment is not persisted.
    TargetsUnwritten,
    /// A static member's temporary leave is treated as permanent.
    StaticMembersForgotten,
    /// A group's offset is returned although an open transaction may replace it.
    UnstableOffsetsTold,
    /// A transaction's outcome takes effect when appended to the coordinator's log, before it is
    /// committed.
    TransactionsDecidedEarly,
    /// A transaction coordinator starts without loading its log.
    TransactionsUnloaded,
    /// A transaction coordinator ignores timers, so it neither times out transactions nor retries.
    TransactionsNeverLate,
    /// A partition accepts records of transactions unknown to their coordinators.
    TransactionsUnverified,
    /// A partition accepts records from a producer that the coordinator reports as fenced.
    FencedTaken,
    /// A marker is acknowledged after only the leader's append.
    MarkersAnsweredEarly,
    /// A rejected marker is treated as written.
    MarkersSentOnce,
    /// A new transaction coordinator does not complete prepared transactions.
    MarkersForgotten,
    /// `read_committed` consumers receive records of open transactions.
    ReadsUndecided,
    /// `read_committed` consumers do not receive the list of aborted transactions.
    AbortedNotTold,
    /// A transactional offset commit takes effect immediately.
    TransactionalOffsetsAtOnce,
    /// Records of open transactions supersede older ones during compaction.
    CompactsUndecided,
    /// A consumer group member receives its assignment before it is committed.
    AssignmentsToldEarly,
    /// A coordinator accepts offset commits from consumers that have lost their partitions.
    SubscribersUnfenced,
    /// A new coordinator never expires the sessions of members loaded from its log.
    SessionsForgotten,
}

impl Mistake {
    pub const ALL: [Mistake; 58] = [
        Mistake::AnswersBeforeCommit,
        Mistake::GroupAnswersEarly,
        Mistake::ProducersForgotten,
        Mistake::CoordinatorServesUnloaded,
        Mistake::NoSnapshots,
        Mistake::EpochNotedUnflushed,
        Mistake::OpensBeforeRegistered,
        Mistake::LostLeaderAcknowledges,
        Mistake::NeverTruncates,
        Mistake::FollowerServesAll,
        Mistake::DeletesUncommitted,
        Mistake::CommitsUnfenced,
        Mistake::CoordinatorServesUncommitted,
        Mistake::ExpiresByWhatIsCommitted,
        Mistake::ShowsOldOffsets,
        Mistake::FoldersByName,
        Mistake::ServesByName,
        Mistake::DeletionForgotten,
        Mistake::OpensBeforeRemoving,
        Mistake::OffsetsByName,
        Mistake::AddedPartitionsIgnored,
        Mistake::FoundsAgain,
        Mistake::EmptiedFolderAccepted,
        Mistake::FoundIsNotSynced,
        Mistake::CopyPassesForOriginal,
        Mistake::FlushesAtOnce,
        Mistake::FailedSyncRetried,
        Mistake::StaleCheckpoints,
        Mistake::RemovedFolderAccepted,
        Mistake::UnreadableLogReplaced,
        Mistake::CleansAfterLeaving,
        Mistake::RemovedStayInCheckpoints,
        Mistake::InSyncThrottled,
        Mistake::PauseNeverEnds,
        Mistake::FileNamesUnsynced,
        Mistake::TopicIdUnsynced,
        Mistake::FolderNameUnsynced,
        Mistake::CompactsUncommitted,
        Mistake::CompactedUnsynced,
        Mistake::SilenceIsConsent,
        Mistake::TargetsUnwritten,
        Mistake::StaticMembersForgotten,
        Mistake::UnstableOffsetsTold,
        Mistake::TransactionsDecidedEarly,
        Mistake::TransactionsUnloaded,
        Mistake::TransactionsNeverLate,
        Mistake::TransactionsUnverified,
        Mistake::FencedTaken,
        Mistake::MarkersAnsweredEarly,
        Mistake::MarkersSentOnce,
        Mistake::MarkersForgotten,
        Mistake::ReadsUndecided,
        Mistake::AbortedNotTold,
        Mistake::TransactionalOffsetsAtOnce,
        Mistake::CompactsUndecided,
        Mistake::AssignmentsToldEarly,
        Mistake::SubscribersUnfenced,
        Mistake::SessionsForgotten,
    ];

    /// Returns the sync to skip in a log's first flush.
    pub(super) fn planted(self) -> Option<bugs::Bug> {
        match self {
            Mistake::FileNamesUnsynced => Some(bugs::SegmentNamesUnsynced),
            Mistake::TopicIdUnsynced => Some(bugs::TopicIdUnsynced),
            Mistake::FolderNameUnsynced => Some(bugs::PartitionDirUnsynced),
            Mistake::CleansAfterLeaving => Some(bugs::ReleasedDirModified),
            Mistake::RemovedStayInCheckpoints => Some(bugs::RemovedPartitionCheckpointed),
            Mistake::CompactedUnsynced => Some(bugs::CompactedSegmentUnsynced),
            Mistake::FlushesAtOnce => Some(bugs::ConcurrentFlushes),
            Mistake::FailedSyncRetried => Some(bugs::FailedSyncRetried),
            _ => None,
        }
    }
}
