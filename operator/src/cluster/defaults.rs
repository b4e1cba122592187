//! What the operator sets in the brokers' configuration where the spec does not. Pure.

use std::collections::BTreeMap;

use crds::cluster::resource::ClusterSpec;
use crds::topic::CLUSTER_TOPICS;

use super::plan::OwnTopic;

const COPIES: &str = "default.replication.factor";
const ACKNOWLEDGED: &str = "min.insync.replicas";
const OFFSETS_COPIES: &str = "offsets.topic.replication.factor";
/// Brokers from which on a topic has so many copies, and an answer waits for two of them.
const COPIES_OF_MANY: usize = 3;
const ACKNOWLEDGED_OF_MANY: usize = 2;
/// A cluster with fewer brokers than this keeps a single copy unless it is told otherwise.
pub(super) const FEW: usize = COPIES_OF_MANY;

/// The topics that the cluster makes itself, and the copies that each should have. Without its key that is Kafka's default.
pub(super) fn own_topics(config: &BTreeMap<String, String>) -> Vec<OwnTopic> {
    let own = CLUSTER_TOPICS.iter().map(|(name, key)| {
        let given = config.get(*key).and_then(|copies| copies.trim().parse().ok());
        OwnTopic { name, copies: given.unwrap_or(COPIES_OF_MANY) }
    });
    own.collect()
}

/// Replicas that a new topic of a cluster gets, as far as its spec decides that.
pub(crate) fn copies_of_new_topics(spec: &ClusterSpec) -> i32 {
    let given = spec.config.get(COPIES).and_then(|copies| copies.trim().parse().ok());
    let many = usize::try_from(spec.brokers.replicas).is_ok_and(is_replicated);
    given.unwrap_or(if many { COPIES_OF_MANY as i32 } else { 1 })
}

/// Whether so many brokers keep three copies of everything.
fn is_replicated(brokers: usize) -> bool {
    brokers >= COPIES_OF_MANY
}

/// How a cluster has acknowledged so far.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Habits {
    /// On more than one copy: then it never does on fewer than it can have.
    pub(super) is_replicated: bool,
    /// Its brokers refuse writes to topics that have fewer replicas than that. One that grows has such topics.
    pub(super) is_strict: bool,
}

impl Habits {
    /// Whether a cluster of so many brokers waits for more than one copy.
    pub(super) fn waits(self, brokers: usize) -> bool {
        self.is_replicated || (is_replicated(brokers) && !self.is_strict)
    }
}

/// The configuration of a cluster of so many brokers, those included that are still to go.
pub(super) fn with_defaults(
    config: &BTreeMap<String, String>,
    brokers: usize,
    habits: Habits,
) -> BTreeMap<String, String> {
    let mut all = config.clone();
    // Who asks for another number of copies knows what goes with it.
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
    fn a_cluster_never_acknowledges_on_fewer_copies_than_before() {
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
    fn each_of_the_clusters_own_topics_has_a_config_of_its_own() {
        let copies = |config: &[(&str, &str)]| {
            let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
            own_topics(&config).iter().map(|topic| topic.copies).collect::<Vec<_>>()
        };
        assert_eq!(copies(&[]), [3, 3]);
        assert_eq!(copies(&[(OFFSETS_COPIES, "5")]), [5, 3]);
        assert_eq!(copies(&[("transaction.state.log.replication.factor", " 2 ")]), [3, 2]);
    }

    #[test]
    fn a_cluster_that_grows_goes_on_writing_to_topics_with_one_replica() {
        let strict = |is_replicated| Habits { is_replicated, is_strict: true };
        assert_eq!(numbers_of(&[], 3, strict(false)), ["3", "", "3"]);
        assert_eq!(numbers_of(&[], 3, strict(true)), ["3", "2", "3"], "it began with three");
    }
}
