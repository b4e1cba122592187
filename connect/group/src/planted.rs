//! Bugs made on purpose, to see that the simulation finds them.

/// A known way to be wrong. Only there with the feature `planted`, and only when a test asks for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// The right to run is counted from when an answer arrived, not from when the request was sent.
    LeaseFromAnswer,
    /// A heartbeat renews a right to run that has ended.
    EndedLeaseRenewed,
    /// Heartbeats prolong the right to run however long a rebalance has waited for the worker.
    RebalanceTimeoutIgnored,
    /// A worker joins again while revoked jobs are still stopping.
    JoinBeforeStopped,
    /// Suspended jobs go on whatever generations the worker has missed.
    ResumedWithoutProof,
    /// A worker starts jobs before it has read the configs that they were assigned by.
    StartBeforeCaughtUp,
    /// Jobs of a lost membership that are still stopping may run under the next one.
    LeftoversRun,
    /// A worker does not join again after a revocation.
    NoRejoinAfterRevocation,
    /// The leader does not join again when the delay for a missing worker is over.
    DelayNeverEnds,
    /// The leader assigns a job in the round in which it revokes it.
    AssignWhileRevoking,
    /// A worker whose jobs are suspended does not get into the next generation, so they never go on.
    SuspendedForEver,
}

impl Planted {
    /// All of them.
    pub const ALL: [Planted; 11] = [
        Planted::LeaseFromAnswer,
        Planted::EndedLeaseRenewed,
        Planted::RebalanceTimeoutIgnored,
        Planted::JoinBeforeStopped,
        Planted::ResumedWithoutProof,
        Planted::StartBeforeCaughtUp,
        Planted::LeftoversRun,
        Planted::NoRejoinAfterRevocation,
        Planted::DelayNeverEnds,
        Planted::AssignWhileRevoking,
        Planted::SuspendedForEver,
    ];
}

impl crate::Member {
    /// Makes a known mistake from here on.
    pub fn plant(&mut self, planted: Option<Planted>) {
        self.planted = planted;
        self.assignor.planted = planted;
    }
}
