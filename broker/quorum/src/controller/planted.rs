//! Deliberate controller bugs that the simulation must detect.

/// An injected bug. Requires the `planted` feature and must be enabled by a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// A broker with a replaced disk is treated as having lost nothing.
    EmptyDiskInSync,
    /// A broker with a stale copy of its disk is treated as having lost nothing.
    OldDiskInSync,
    /// A re-registered leader keeps its leader epoch.
    NoNewEpoch,
    /// A replica joins the ISR regardless of its broker epoch (KIP-903).
    BrokerEpochIgnored,
    /// An ISR change with a stale partition epoch is accepted.
    PartitionEpochIgnored,
    /// New replicas of a reassignment are treated as in sync.
    ReassignedBeforeInSync,
    /// Any live replica may lead.
    AnybodyLeads,
    /// Silent brokers are never fenced.
    NeverFences,
    /// An ISR change for a deleted topic is applied to another topic.
    TopicIdIgnored,
    /// Raising `min.insync.replicas` makes replicas eligible that left under the old minimum.
    EligibleByOldMinimum,
    /// A broker that is unregistered stays eligible to lead.
    UnregisteredStaysEligible,
    /// An automatic unclean election picks an empty replica while those with logs are offline.
    EmptyLogLeads,
}

impl Planted {
    /// All injected bugs.
    pub const ALL: [Planted; 12] = [
        Planted::EmptyDiskInSync,
        Planted::OldDiskInSync,
        Planted::NoNewEpoch,
        Planted::BrokerEpochIgnored,
        Planted::PartitionEpochIgnored,
        Planted::ReassignedBeforeInSync,
        Planted::AnybodyLeads,
        Planted::NeverFences,
        Planted::TopicIdIgnored,
        Planted::EligibleByOldMinimum,
        Planted::UnregisteredStaysEligible,
        Planted::EmptyLogLeads,
    ];
}

impl super::Controller {
    /// Sets the bug to inject.
    pub fn plant(&mut self, planted: Option<Planted>) {
        self.planted = planted;
    }

    pub(super) fn has(&self, planted: Planted) -> bool {
        self.planted == Some(planted)
    }
}
