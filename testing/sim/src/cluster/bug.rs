//! Injected bugs that the simulation must detect.

use super::Scenario;
use super::mistake::Mistake;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    Replica(replica::Planted),
    Controller(quorum::controller::Planted),
    Quorum(quorum::raft::Planted),
    Broker(Mistake),
}

impl Bug {
    pub fn all() -> Vec<Bug> {
        let replica = replica::Planted::ALL.into_iter().map(Bug::Replica);
        let controller = quorum::controller::Planted::ALL.into_iter().map(Bug::Controller);
        let quorum = [
            quorum::raft::Planted::StaleLeaderAnswers,
            quorum::raft::Planted::AcknowledgeBeforeMajority,
        ];
        let broker = Mistake::ALL.into_iter().map(Bug::Broker);
        replica.chain(controller).chain(quorum.map(Bug::Quorum)).chain(broker).collect()
    }

    /// Returns the command-line name.
    pub fn name(self) -> String {
        match self {
            Bug::Replica(bug) => format!("replica-{bug:?}"),
            Bug::Controller(bug) => format!("controller-{bug:?}"),
            Bug::Quorum(bug) => format!("quorum-{bug:?}"),
            Bug::Broker(bug) => format!("broker-{bug:?}"),
        }
    }

    /// Returns the scenario to try first.
    pub fn scenario(self) -> Scenario {
        use quorum::controller::Planted as C;
        use replica::Planted as R;
        match self {
            Bug::Replica(R::FetchBeforeFlush) => Scenario::PowerLoss,
            Bug::Replica(R::ProgressKept) => Scenario::Elections,
            Bug::Replica(R::BrokerEpochIgnored | R::ProgressOfOldDisk) => Scenario::Disks,
            Bug::Replica(R::ProgressWiped | R::ReadSkipsSegment) => Scenario::Kills,
            Bug::Replica(R::EligibleIgnored | R::KeepsCommitted) => Scenario::Kills,
            Bug::Replica(_) => Scenario::Partitions,
            Bug::Controller(
                C::EmptyDiskInSync
                | C::OldDiskInSync
                | C::BrokerEpochIgnored
                | C::UnregisteredStaysEligible,
            ) => Scenario::Disks,
            Bug::Controller(C::EligibleByOldMinimum) => Scenario::Kills,
            Bug::Controller(C::EmptyLogLeads) => Scenario::AnyLeader,
            Bug::Controller(C::NoNewEpoch) => Scenario::PowerLoss,
            Bug::Controller(C::ReassignedBeforeInSync) => Scenario::Reassignments,
            Bug::Controller(C::NeverFences) => Scenario::Partitions,
            Bug::Controller(C::PartitionEpochIgnored) => Scenario::Elections,
            Bug::Controller(C::TopicIdIgnored) => Scenario::Topics,
            Bug::Controller(_) => Scenario::Everything,
            Bug::Quorum(_) => Scenario::Elections,
            Bug::Broker(Mistake::EpochNotedUnflushed) => Scenario::PowerLoss,
            Bug::Broker(
                Mistake::FoundIsNotSynced
                | Mistake::FileNamesUnsynced
                | Mistake::TopicIdUnsynced
                | Mistake::FolderNameUnsynced
                | Mistake::CompactedUnsynced,
            ) => Scenario::PowerLoss,
            Bug::Broker(
                Mistake::OpensBeforeRegistered
                | Mistake::FoundsAgain
                | Mistake::EmptiedFolderAccepted
                | Mistake::CopyPassesForOriginal
                | Mistake::FailedSyncRetried
                | Mistake::RemovedFolderAccepted
                | Mistake::UnreadableLogReplaced,
            ) => Scenario::Disks,
            Bug::Broker(Mistake::NeverTruncates) => Scenario::Partitions,
            Bug::Broker(Mistake::CoordinatorServesUncommitted) => Scenario::Elections,
            Bug::Broker(Mistake::InSyncThrottled | Mistake::PauseNeverEnds) => Scenario::Throttles,
            Bug::Broker(
                Mistake::FoldersByName
                | Mistake::ServesByName
                | Mistake::DeletionForgotten
                | Mistake::OpensBeforeRemoving
                | Mistake::OffsetsByName
                | Mistake::AddedPartitionsIgnored
                | Mistake::StaleCheckpoints
                | Mistake::CleansAfterLeaving
                | Mistake::RemovedStayInCheckpoints,
            ) => Scenario::Topics,
            Bug::Broker(
                Mistake::CommitsUnfenced
                | Mistake::ShowsOldOffsets
                | Mistake::CompactsUncommitted
                | Mistake::AssignmentsToldEarly
                | Mistake::SubscribersUnfenced
                | Mistake::SessionsForgotten
                | Mistake::SilenceIsConsent
                | Mistake::TargetsUnwritten
                | Mistake::StaticMembersForgotten,
            ) => Scenario::Elections,
            Bug::Broker(
                Mistake::UnstableOffsetsTold
                | Mistake::TransactionsDecidedEarly
                | Mistake::TransactionsUnloaded
                | Mistake::TransactionsNeverLate
                | Mistake::TransactionsUnverified
                | Mistake::FencedTaken
                | Mistake::MarkersAnsweredEarly
                | Mistake::MarkersSentOnce
                | Mistake::MarkersForgotten
                | Mistake::ReadsUndecided
                | Mistake::AbortedNotTold
                | Mistake::TransactionalOffsetsAtOnce
                | Mistake::CompactsUndecided,
            ) => Scenario::Transactions,
            Bug::Broker(_) => Scenario::Kills,
        }
    }

    /// Returns whether detection takes hundreds of seeds.
    pub fn is_rare(self) -> bool {
        use replica::Planted as R;
        matches!(
            self,
            Bug::Replica(
                R::FetchBeforeFlush | R::ProgressKept | R::KeepsCommitted | R::ProgressOfOldDisk
            ) | Bug::Controller(quorum::controller::Planted::BrokerEpochIgnored)
                | Bug::Broker(
                    Mistake::PauseNeverEnds
                        | Mistake::StaleCheckpoints
                        | Mistake::CoordinatorServesUncommitted
                        | Mistake::CompactsUndecided
                        | Mistake::FolderNameUnsynced
                )
        )
    }

    pub(super) fn replica(self) -> Option<replica::Planted> {
        match self {
            Bug::Replica(bug) => Some(bug),
            _ => None,
        }
    }
}
