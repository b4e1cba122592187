//! Deliberate bugs that verify the simulation's checks.

/// A bug that tests can inject. Requires the `planted` feature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// The lease starts when the response arrives instead of when the request was sent.
    LeaseFromAnswer,
    /// A heartbeat renews an expired lease.
    EndedLeaseRenewed,
    /// Heartbeats extend the lease past the rebalance timeout.
    RebalanceTimeoutIgnored,
    /// A worker rejoins while revoked jobs are still stopping.
    JoinBeforeStopped,
    /// Suspended jobs resume regardless of missed generations.
    ResumedWithoutProof,
    /// A worker starts jobs before reading its assignment's configs.
    StartBeforeCaughtUp,
    /// Jobs of a lost membership that are still stopping may run under the next one.
    LeftoversRun,
    /// A worker does not rejoin after a revocation.
    NoRejoinAfterRevocation,
    /// The leader does not rejoin when a missing worker's delay expires.
    DelayNeverEnds,
    /// The leader assigns a job in the round in which it revokes it.
    AssignWhileRevoking,
    /// A suspended worker never joins the next generation, so its jobs never resume.
    SuspendedForEver,
}

impl Planted {
    /// All variants.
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
    /// Injects a bug.
    pub fn plant(&mut self, planted: Option<Planted>) {
        self.planted = planted;
        self.assignor.planted = planted;
    }
}
