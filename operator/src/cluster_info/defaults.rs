//! Default broker configuration. No I/O.

use std::collections::BTreeMap;

use crds::cluster::resource::ClusterSpec;
use crds::topic::CLUSTER_TOPICS;

const COPIES: &str = "default.replication.factor";
const ACKNOWLEDGED: &str = "min.insync.replicas";
const OFFSETS_COPIES: &str = "offsets.topic.replication.factor";
/// Default replication factor for clusters of at least this size, with a minimum ISR of two.
const COPIES_OF_MANY: usize = 3;
const ACKNOWLEDGED_OF_MANY: usize = 2;
/// Smaller clusters default to one replica.
pub(crate) const FEW: usize = COPIES_OF_MANY;

/// Returns the internal topics and their replication factors, using Kafka's defaults for unset
/// keys.
pub(crate) fn own_topics(config: &BTreeMap<String, String>) -> Vec<OwnTopic> {
    let own = CLUSTER_TOPICS.iter().map(|(name, key)| {
        let given = config.get(*key).and_then(|copies| copies.trim().parse().ok());
        OwnTopic { name, copies: given.unwrap_or(COPIES_OF_MANY) }
    });
    own.collect()
}

/// Returns the default replication factor implied by the spec.
pub(crate) fn copies_of_new_topics(spec: &ClusterSpec) -> i32 {
    let given = spec.config.get(COPIES).and_then(|copies| copies.trim().parse().ok());
    let many = usize::try_from(spec.broker_count()).is_ok_and(is_replicated);
    given.unwrap_or(if many { COPIES_OF_MANY as i32 } else { 1 })
}

/// Returns whether a cluster of this size defaults to three replicas.
fn is_replicated(brokers: usize) -> bool {
    brokers >= COPIES_OF_MANY
}

/// A cluster's past durability settings.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Habits {
    /// Whether writes have required multiple replicas. That guarantee is then kept where possible.
    pub(crate) is_replicated: bool,
    /// Whether brokers reject writes to topics with fewer replicas than the minimum ISR, which
    /// growing clusters have.
    pub(crate) is_strict: bool,
}

impl Habits {
    /// Returns whether writes require more than one replica at this cluster size.
    pub(crate) fn waits(self, brokers: usize) -> bool {
        self.is_replicated || (is_replicated(brokers) && !self.is_strict)
    }
}

/// Adds the defaults for a broker count that includes departing brokers.
pub(crate) fn with_defaults(
    config: &BTreeMap<String, String>,
    brokers: usize,
    habits: Habits,
) -> BTreeMap<String, String> {
    let mut all = config.clone();
    // An explicit replication factor disables the related defaults.
    if (is_replicated(brokers) || habits.is_replicated) && !all.contains_key(COPIES) {
        let copies = brokers.min(COPIES_OF_MANY);
        let acknowledged = brokers.min(ACKNOWLEDGED_OF_MANY);
        let acknowledged = habits.waits(brokers).then_some((ACKNOWLEDGED, acknowledged));
        for (key, value) in
            [(COPIES, copies), (OFFSETS_COPIES, copies)].into_iter().chain(acknowledged)
        {
            all.entry(key.to_owned()).or_insert_with(|| value.to_string());
        }
    }
    all
}

/// An internal topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OwnTopic {
    pub(crate) name: &'static str,
    /// Desired replication factor, given enough brokers.
    pub(crate) copies: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(config: &[(&str, &str)], brokers: usize, is_replicated: bool) -> Vec<String> {
        numbers_of(config, brokers, Habits { is_replicated, is_strict: false })
    }

    fn numbers_of(config: &[(&str, &str)], brokers: usize, habits: Habits) -> Vec<String> {
        let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let all = with_defaults(&config, brokers, habits);
        [COPIES, ACKNOWLEDGED, OFFSETS_COPIES]
            .map(|key| all.get(key).cloned().unwrap_or_default())
            .into()
    }

    #[test]
    fn min_isr_never_decreases() {
        for (brokers, was_replicated, expected) in [
            (1, false, ["", "", ""]),
            (2, false, ["", "", ""]),
            (3, false, ["3", "2", "3"]),
            (5, true, ["3", "2", "3"]),
            (2, true, ["2", "2", "2"]),
            (1, true, ["1", "1", "1"]),
        ] {
            assert_eq!(numbers(&[], brokers, was_replicated), expected, "{brokers}");
        }
        assert_eq!(numbers(&[(COPIES, "2")], 3, true), ["2", "", ""]);
        assert_eq!(numbers(&[(ACKNOWLEDGED, "1")], 3, true), ["3", "1", "3"]);
    }

    #[test]
    fn each_internal_topic_has_separate_config() {
        let copies = |config: &[(&str, &str)]| {
            let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
            own_topics(&config).iter().map(|topic| topic.copies).collect::<Vec<_>>()
        };
        assert_eq!(copies(&[]), [3, 3]);
        assert_eq!(copies(&[(OFFSETS_COPIES, "5")]), [5, 3]);
        assert_eq!(copies(&[("transaction.state.log.replication.factor", " 2 ")]), [3, 2]);
    }

    #[test]
    fn growing_cluster_accepts_writes_to_single_replica_topics() {
        let strict = |is_replicated| Habits { is_replicated, is_strict: true };
        assert_eq!(numbers_of(&[], 3, strict(false)), ["3", "", "3"]);
        assert_eq!(numbers_of(&[], 3, strict(true)), ["3", "2", "3"], "it began with three");
    }
}
