//! The cluster features and levels that this version supports (KIP-584).

use std::collections::BTreeMap;

/// One feature, as Kafka names and numbers it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feature {
    /// Kafka's name.
    pub name: &'static str,
    /// The lowest supported level.
    pub min: i16,
    /// Highest level; new clusters begin with it.
    pub max: i16,
    /// Whether the feature can be disabled (level 0).
    pub may_be_off: bool,
}

/// All supported features. Clients act on some levels, so list one only once it is fully
/// implemented.
pub const SUPPORTED: &[Feature] = &[
    // 25 is 4.0-IV3 and 30 is 4.3-IV0. The inter-broker messages we use are the same in both.
    Feature { name: "metadata.version", min: 25, max: 30, may_be_off: false },
    // The ELR is always on: it is free and only adds safe election candidates.
    Feature { name: "eligible.leader.replicas.version", min: 1, max: 1, may_be_off: false },
    // 1: groups of the consumer protocol (KIP-848).
    Feature { name: "group.version", min: 1, max: 1, may_be_off: true },
    // 1: share groups (KIP-932); 2: their dead letters (KIP-1191).
    Feature { name: SHARE, min: 1, max: 2, may_be_off: true },
    // 1: streams groups (KIP-1071).
    Feature { name: "streams.version", min: 1, max: 1, may_be_off: true },
    // 1: flexible transaction records; 2: an epoch per transaction (KIP-890).
    Feature { name: "transaction.version", min: 1, max: 2, may_be_off: true },
];

/// Returns whether a finalized level exceeds `max_levels`, a broker's maximum levels. If an earlier
/// version registered the broker, `max_levels` is empty and only mandatory features are assumed.
pub(crate) fn is_any_unknown(
    finalized: &BTreeMap<String, i16>,
    max_levels: &BTreeMap<String, i16>,
) -> bool {
    let is_supported = |(name, level): (&String, &i16)| match max_levels.get(name) {
        Some(highest) => highest >= level,
        None => max_levels.is_empty() && supported(name).is_some_and(|feature| !feature.may_be_off),
    };
    !finalized.iter().all(is_supported)
}

/// Looks up a supported feature by name.
pub fn supported(name: &str) -> Option<&'static Feature> {
    SUPPORTED.iter().find(|feature| feature.name == name)
}

/// The feature that enables share groups.
#[doc(hidden)]
pub const SHARE: &str = "share.version";

/// The feature that is on while a topic is tiered or being restored. The controller sets it, and only
/// brokers with an archive support it.
#[doc(hidden)]
pub const ARCHIVE: &str = "archive.version";

/// The level of [`ARCHIVE`] while the cluster is not a primary.
#[doc(hidden)]
pub const STANDBY_LEVEL: i16 = 2;

/// Marks the registration of a broker that reports its logs for elections. Its level is always 0, so
/// it is never finalized and prevents no downgrade.
#[doc(hidden)]
pub const LOG_REPORTS: &str = "log.reports.version";
