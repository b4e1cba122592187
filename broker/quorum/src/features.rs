//! Features whose levels the cluster agrees on (KIP-584): what this version supports.

use std::collections::BTreeMap;

/// One feature, as Kafka names and numbers it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feature {
    /// Kafka's name.
    pub name: &'static str,
    /// Lowest level that this version can work at.
    pub min: i16,
    /// Highest level; new clusters begin with it.
    pub max: i16,
    /// Whether a cluster can be without it (level 0).
    pub may_be_off: bool,
}

/// All that are supported. Clients decide by some of them what they use, so a level is listed once what it promises works.
pub const SUPPORTED: &[Feature] = &[
    // 25 is 4.0-IV3, 30 is 4.3-IV0: what brokers tell each other did not change in between, as far as we use it.
    Feature { name: "metadata.version", min: 25, max: 30, may_be_off: false },
    // Eligible replicas are always kept: they cost nothing, and only add to who may lead without loss.
    Feature { name: "eligible.leader.replicas.version", min: 1, max: 1, may_be_off: false },
    // 1: groups of the consumer protocol (KIP-848).
    Feature { name: "group.version", min: 1, max: 1, may_be_off: true },
    // 1: streams groups (KIP-1071).
    Feature { name: "streams.version", min: 1, max: 1, may_be_off: true },
    // 1: flexible records of transactions; 2: each transaction has an epoch of its own (KIP-890).
    Feature { name: "transaction.version", min: 1, max: 2, may_be_off: true },
];

/// Whether a level is finalized that is not among `known`, the highest levels that a broker supports. They are empty where an earlier version
/// has taken its registration; then it is sure to know only those features that cannot be off.
pub(crate) fn is_any_unknown(
    finalized: &BTreeMap<String, i16>,
    known: &BTreeMap<String, i16>,
) -> bool {
    let is_known = |(name, level): (&String, &i16)| match known.get(name) {
        Some(highest) => highest >= level,
        None => known.is_empty() && supported(name).is_some_and(|feature| !feature.may_be_off),
    };
    !finalized.iter().all(is_known)
}

/// A supported feature by name.
pub fn supported(name: &str) -> Option<&'static Feature> {
    SUPPORTED.iter().find(|feature| feature.name == name)
}
