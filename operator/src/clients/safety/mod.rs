//! Safety queries and reassignment commands for a cluster's brokers.
//!
//! Fails closed: a missing, invalid or foreign response counts as unknown, and the caller changes
//! nothing.

mod live;
mod responses;

pub(crate) use live::{KnownCluster, LiveBrokers, Witnesses};
#[cfg(test)]
pub(crate) use responses::ProposedMoveAnswer;
pub(crate) use responses::{
    BandwidthAnswer, FeatureAnswer, FeaturesAnswer, MovesAnswer, Obstacle, ProposalAnswer,
    QuorumAnswer, QuorumMember, ReplicasAnswer, RestartAnswer,
};

/// A read-only query.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Question {
    /// Whether these brokers can stop together now.
    Restart(Vec<i32>),
    /// The replicas remaining on these brokers.
    Replicas(Vec<i32>),
    /// The state of the metadata quorum.
    Quorum,
    /// The moves that would balance the brokers.
    Proposal,
    /// The reassignment throttle.
    Bandwidth,
    /// The finalized feature levels.
    Features,
    /// The registered, unfenced brokers.
    Registered,
    /// A topic's replica counts.
    Copies(String),
    /// Whether an unready broker is recovering its log.
    Recovery(i32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Restart(RestartAnswer),
    Replicas(ReplicasAnswer),
    Quorum(QuorumAnswer),
    Proposal(ProposalAnswer),
    Bandwidth(BandwidthAnswer),
    Features(FeaturesAnswer),
    Registered(Vec<i32>),
    /// `None` if there is no such topic.
    Copies(Option<Copies>),
    Recovery(bool),
}

/// Replica counts of a topic's partitions, including replicas being added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Copies {
    pub(crate) fewest: usize,
    pub(crate) most: usize,
}

/// An idempotent command for the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Move leaders off these brokers.
    Drain(Vec<i32>),
    /// Plan the next moves off these brokers.
    Evacuate(Vec<i32>),
    /// Plan the next moves to underloaded brokers.
    Spread,
    /// Plan the next moves towards a topic's replication factor.
    Resize { topic: String, replicas: i32 },
    /// Set the throttle in bytes per second, per broker and direction. `None` removes it.
    Limit(Option<u64>),
    /// Raise the levels of all features to the highest that the brokers support.
    RaiseFeatures,
    /// Cancel the moves off these brokers.
    StopMoves(Vec<i32>),
    /// Make a caught-up observer a voter.
    AddVoter { id: i32, directory_id: String },
    /// Make a voter an observer.
    RemoveVoter { id: i32, directory_id: String },
    /// Unregister a broker that has no replicas.
    Unregister(i32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Done {
    Moves(MovesAnswer),
    Done,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SafetyFailure {
    /// The active controller rejected the request for now.
    #[error("{0}")]
    Refused(String),
    /// The command's target does not exist.
    #[error("{0}")]
    NoSuch(String),
    /// There is no active controller, and every possible candidate is accounted for.
    #[error("{0}")]
    Leaderless(String),
    /// No valid response was received.
    #[error("{0}")]
    Unknown(String),
}

impl SafetyFailure {
    /// Returns the failure for a response of the wrong type, which indicates a bug.
    pub(crate) fn mismatched() -> Self {
        Self::Unknown("the response does not match the request".to_owned())
    }
}

/// Access to the brokers, abstracted for tests.
pub(crate) trait Brokers {
    fn ask(
        &self,
        question: &Question,
    ) -> impl Future<Output = Result<Answer, SafetyFailure>> + Send;
    /// Returns whether a responding broker's release rejects writes to topics with fewer replicas
    /// than `min.insync.replicas`.
    fn are_strict(&self) -> bool {
        false
    }
    fn order(&self, order: &Order) -> impl Future<Output = Result<Done, SafetyFailure>> + Send;
}

/// Sets the throttle and then starts moves. None start if the throttle cannot be set.
pub(crate) async fn begin_limited(
    brokers: &impl Brokers,
    limit: Option<u64>,
    order: &Order,
) -> Result<Done, SafetyFailure> {
    if limit.is_some() {
        brokers.order(&Order::Limit(limit)).await?;
    }
    brokers.order(order).await
}
