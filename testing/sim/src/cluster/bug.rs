//! Injected bugs that the simulation must detect.

use super::Scenario;
use super::mistake::Mistake;
use crate::bugs;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    Replica(bugs::Bug),
    Controller(bugs::Bug),
    Quorum(bugs::Bug),
    Broker(Mistake),
}

impl Bug {
    pub fn all() -> Vec<Bug> {
        let replica =
            bugs::REPLICA.iter().chain([&bugs::ReadSkipsSegment]).copied().map(Bug::Replica);
        let controller = bugs::CONTROLLER.iter().copied().map(Bug::Controller);
        let quorum = [bugs::DeposedLeaderResponds, bugs::AckBeforeMajority];
        let broker = Mistake::ALL.into_iter().map(Bug::Broker);
        replica.chain(controller).chain(quorum.map(Bug::Quorum)).chain(broker).collect()
    }

    /// Returns the command-line name.
    pub fn name(self) -> String {
        match self {
            Bug::Replica(bug) => format!("replica-{bug}"),
            Bug::Controller(bug) => format!("controller-{bug}"),
            Bug::Quorum(bug) => format!("quorum-{bug}"),
            Bug::Broker(bug) => format!("broker-{bug:?}"),
        }
    }

    /// Returns the scenario to try first.
    pub fn scenario(self) -> Scenario {
        match self {
            Bug::Replica(bugs::FetchBeforeFlush) => Scenario::PowerLoss,
            Bug::Replica(bugs::ProgressKeptAcrossEpochs) => Scenario::Elections,
            Bug::Replica(bugs::FollowerEpochIgnored | bugs::LostDiskKeepsProgress) => {
                Scenario::Disks
            }
            Bug::Replica(bugs::ProgressResetOnAssignment | bugs::ReadSkipsSegment) => {
                Scenario::Kills
            }
            Bug::Replica(bugs::ElrIgnored | bugs::CommittedNeverTruncated) => Scenario::Kills,
            Bug::Replica(_) => Scenario::Partitions,
            Bug::Controller(
                bugs::EmptyDiskInSync
                | bugs::StaleDiskInSync
                | bugs::BrokerEpochIgnored
                | bugs::UnregisteredStaysEligible,
            ) => Scenario::Disks,
            Bug::Controller(bugs::LaggingReplicaEligible) => Scenario::Kills,
            Bug::Controller(bugs::EmptyReplicaElected) => Scenario::AnyLeader,
            Bug::Controller(bugs::LeaderEpochNotBumped) => Scenario::PowerLoss,
            Bug::Controller(bugs::ReassignedBeforeInSync) => Scenario::Reassignments,
            Bug::Controller(bugs::BrokersNeverFenced) => Scenario::Partitions,
            Bug::Controller(bugs::PartitionEpochIgnored) => Scenario::Elections,
            Bug::Controller(bugs::TopicIdIgnored) => Scenario::Topics,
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
        matches!(
            self,
            Bug::Replica(
                bugs::FetchBeforeFlush
                    | bugs::ProgressKeptAcrossEpochs
                    | bugs::CommittedNeverTruncated
                    | bugs::LostDiskKeepsProgress
            ) | Bug::Controller(bugs::BrokerEpochIgnored)
                | Bug::Broker(
                    Mistake::PauseNeverEnds
                        | Mistake::StaleCheckpoints
                        | Mistake::CoordinatorServesUncommitted
                        | Mistake::CompactsUndecided
                        | Mistake::FolderNameUnsynced
                )
        )
    }

    pub(super) fn planted(self) -> Option<bugs::Bug> {
        match self {
            Bug::Replica(bug) | Bug::Controller(bug) | Bug::Quorum(bug) => Some(bug),
            Bug::Broker(mistake) => mistake.planted(),
        }
    }
}
