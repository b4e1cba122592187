//! [`Mistake`]: what a broker does wrong around its state machines.

use storage::planted::FirstSync;

/// A mistake of a broker around its state machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    /// A produce with acks=all is answered after the leader's append.
    AnswersBeforeCommit,
    /// A group's offset is answered after the coordinator's append.
    GroupAnswersEarly,
    /// A new leader does not know the producers of records that it has replicated.
    ProducersForgotten,
    /// A group's coordinator serves before it has loaded what its predecessor wrote.
    CoordinatorServesUnloaded,
    /// A node that lacks what was pruned is given no snapshot.
    NoSnapshots,
    /// The folder remembers its registration although what was acknowledged may not be on the disk.
    EpochNotedUnflushed,
    /// Logs are opened by what the metadata said before this life's registration.
    OpensBeforeRegistered,
    /// A produce that waits when its leader loses its leadership is answered as if it were
    /// committed.
    LostLeaderAcknowledges,
    /// A truncation is not made, only noted.
    NeverTruncates,
    /// A follower gives consumers all that it has.
    FollowerServesAll,
    /// DeleteRecords takes away what is not committed.
    DeletesUncommitted,
    /// A coordinator takes offsets of any generation.
    CommitsUnfenced,
    /// A coordinator tells what its predecessor has written and nobody has committed.
    CoordinatorServesUncommitted,
    /// An offset expires although a newer one waits for its replicas.
    ExpiresByWhatIsCommitted,
    /// A coordinator that cannot commit its log shows offsets although newer ones may have been
    /// acknowledged.
    ShowsOldOffsets,
    /// A topic's folder is what has its name, whichever topic that is.
    FoldersByName,
    /// Clients are served what has the topic's name, whichever topic they mean.
    ServesByName,
    /// A topic that was deleted while the broker was down stays in its folder.
    DeletionForgotten,
    /// Logs of a topic that was made anew are opened before those of its predecessor go.
    OpensBeforeRemoving,
    /// What groups have committed for a deleted topic counts for its successor.
    OffsetsByName,
    /// A throttle holds replicas back that are in sync.
    InSyncThrottled,
    /// What a throttle has held back is not asked for again.
    PauseNeverEnds,
    /// Partitions that are added to a topic are not hosted.
    AddedPartitionsIgnored,
    /// A node whose disk was lost may begin a cluster again.
    FoundsAgain,
    /// A node goes on whose folder of the metadata was emptied.
    EmptiedFolderAccepted,
    /// What a process has written before it was killed is taken for durable by the next one.
    FoundIsNotSynced,
    /// A copy of a disk passes for the disk itself.
    CopyPassesForOriginal,
    /// Two flushes of one log may run at the same time.
    FlushesAtOnce,
    /// A sync that failed is tried again, and the second one believed.
    FailedSyncRetried,
    /// Checkpoints are written of partitions as they were a moment ago, whichever topics there are
    /// now.
    StaleCheckpoints,
    /// Where a partition's folder was removed an empty log begins, although others count on what
    /// was in it.
    RemovedFolderAccepted,
    /// A log that cannot be read is put aside, and an empty one begins in its place.
    UnreadableLogReplaced,
    /// Housekeeping goes on with a log whose folder is another topic's by now.
    CleansAfterLeaving,
    /// The checkpoints speak of partitions whose folders were removed.
    RemovedStayInCheckpoints,
    /// The names of a new log's files are not synced.
    FileNamesUnsynced,
    /// What says whose a new log's folder is is not synced.
    TopicIdUnsynced,
    /// The name of a new log's folder is not synced.
    FolderNameUnsynced,
    /// Compaction goes by records that are not committed.
    CompactsUncommitted,
    /// A compacted segment is not synced before it takes the place of others.
    CompactedUnsynced,
    /// A member's heartbeat counts as if it had given back everything that it must.
    SilenceIsConsent,
    /// What the members of a consumer group shall have is not written down.
    TargetsUnwritten,
    /// A static member that goes for a while is taken for one that has left.
    StaticMembersForgotten,
    /// A group's offset is told although a transaction may replace it.
    UnstableOffsetsTold,
    /// The end of a transaction is decided when it is in the log of its coordinator, and not when
    /// it is committed.
    TransactionsDecidedEarly,
    /// A coordinator of transactions begins without what its predecessors wrote.
    TransactionsUnloaded,
    /// A coordinator of transactions does nothing by the clock: neither ends a transaction that is
    /// open for too long, nor tries again.
    TransactionsNeverLate,
    /// A partition takes records of transactions that their coordinators do not know of.
    TransactionsUnverified,
    /// A partition takes a fenced producer's records, although the coordinator says who it is.
    FencedTaken,
    /// A marker is answered after the leader's append.
    MarkersAnsweredEarly,
    /// A marker that a partition has refused counts as written.
    MarkersSentOnce,
    /// A new coordinator of transactions does not go on with those that were ending.
    MarkersForgotten,
    /// Readers that leave out what was aborted are given what is not decided.
    ReadsUndecided,
    /// Such readers are not told what was aborted.
    AbortedNotTold,
    /// An offset that is committed in a transaction counts at once.
    TransactionalOffsetsAtOnce,
    /// Compaction goes by records whose transactions run.
    CompactsUndecided,
    /// A member of a consumer group is told what it has before that is committed.
    AssignmentsToldEarly,
    /// A coordinator takes offsets of consumers that have lost their partitions.
    SubscribersUnfenced,
    /// A new coordinator never looks whether members that it has read back are still there.
    SessionsForgotten,
}

impl Mistake {
    /// All of them.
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

    /// The sync of a log's first flush that is left out.
    pub(super) fn first_sync(self) -> Option<FirstSync> {
        match self {
            Mistake::FileNamesUnsynced => Some(FirstSync::FileNames),
            Mistake::TopicIdUnsynced => Some(FirstSync::TopicId),
            Mistake::FolderNameUnsynced => Some(FirstSync::FolderName),
            _ => None,
        }
    }
}
