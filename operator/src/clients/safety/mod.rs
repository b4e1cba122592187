//! Safety queries and reassignment commands for a cluster's brokers.
//!
//! Fails closed: a missing, invalid or foreign response counts as unknown, and the caller changes
//! nothing.

mod live;
mod responses;

pub(crate) use live::{KnownCluster, LiveBrokers, VerifiedHosts};
#[cfg(test)]
pub(crate) use responses::PlannedMove;
pub(crate) use responses::{
    BandwidthResponse, FeatureLevel, FeaturesResponse, MovesResponse, Obstacle, ProposalResponse,
    QuorumMember, QuorumResponse, ReplicasResponse, RestartResponse,
};

/// A read-only query.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Query {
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
    ReplicaCounts(String),
    /// Whether an unready broker is recovering its log.
    Recovery(i32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    Restart(RestartResponse),
    Replicas(ReplicasResponse),
    Quorum(QuorumResponse),
    Proposal(ProposalResponse),
    Bandwidth(BandwidthResponse),
    Features(FeaturesResponse),
    Registered(Vec<i32>),
    /// `None` if there is no such topic.
    ReplicaCounts(Option<ReplicaCounts>),
    Recovery(bool),
}

/// Replica counts of a topic's partitions, including replicas being added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaCounts {
    pub(crate) min: usize,
    pub(crate) max: usize,
}

/// An idempotent command for the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Move leaders off these brokers.
    Drain(Vec<i32>),
    /// Plan the next moves off these brokers.
    Evacuate(Vec<i32>),
    /// Plan the next moves to underloaded brokers.
    Spread,
    /// Plan the next moves towards a topic's replication factor.
    Resize { topic: String, replicas: i32 },
    /// Set the throttle in bytes per second, per broker and direction. `None` removes it.
    SetThrottle(Option<u64>),
    /// Raise the levels of all features to the highest that the brokers support.
    RaiseFeatures,
    /// Cancel the moves off these brokers.
    CancelMoves(Vec<i32>),
    /// Make a caught-up observer a voter.
    AddVoter { id: i32, directory_id: String },
    /// Make a voter an observer.
    RemoveVoter { id: i32, directory_id: String },
    /// Unregister a broker that has no replicas.
    Unregister(i32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CommandResult {
    Moves(MovesResponse),
    Done,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SafetyError {
    /// The active controller rejected the request for now.
    #[error("{0}")]
    Rejected(String),
    /// The command's target does not exist.
    #[error("{0}")]
    NotFound(String),
    /// There is no active controller, and every possible candidate is accounted for.
    #[error("{0}")]
    Leaderless(String),
    /// No valid response was received.
    #[error("{0}")]
    Unknown(String),
}

impl SafetyError {
    /// Returns the failure for a response of the wrong type, which indicates a bug.
    pub(crate) fn mismatched() -> Self {
        Self::Unknown("the response does not match the request".to_owned())
    }
}

/// Access to the brokers, abstracted for tests.
pub(crate) trait Brokers {
    fn query(&self, query: &Query) -> impl Future<Output = Result<Response, SafetyError>> + Send;
    /// Returns whether a responding broker's release rejects writes to topics with fewer replicas
    /// than `min.insync.replicas`.
    fn enforce_min_isr(&self) -> bool {
        false
    }
    fn execute(
        &self,
        command: &Command,
    ) -> impl Future<Output = Result<CommandResult, SafetyError>> + Send;
}

/// Sets the throttle and then starts moves. None start if the throttle cannot be set.
pub(crate) async fn start_throttled(
    brokers: &impl Brokers,
    limit: Option<u64>,
    command: &Command,
) -> Result<CommandResult, SafetyError> {
    if limit.is_some() {
        brokers.execute(&Command::SetThrottle(limit)).await?;
    }
    brokers.execute(command).await
}
