//! Default broker configuration. No I/O.

use std::collections::BTreeMap;

use crds::cluster::canary;
use crds::cluster::resource::ClusterSpec;
use crds::topic::INTERNAL_TOPICS;

const REPLICATION_FACTOR_KEY: &str = "default.replication.factor";
const MIN_ISR_KEY: &str = "min.insync.replicas";
const OFFSETS_REPLICATION_FACTOR_KEY: &str = "offsets.topic.replication.factor";
/// Default replication factor for clusters of at least this size, with a minimum ISR of two.
const DEFAULT_REPLICATION_FACTOR: usize = 3;
const DEFAULT_MIN_ISR: usize = 2;
/// Smaller clusters default to one replica.
pub(crate) const MIN_REPLICATED_BROKERS: usize = DEFAULT_REPLICATION_FACTOR;

/// Returns the internal topics and their replication factors, using Kafka's defaults for unset
/// keys.
pub(crate) fn internal_topics(config: &BTreeMap<String, String>) -> Vec<InternalTopic> {
    let topics = INTERNAL_TOPICS.iter().map(|(name, key)| {
        let provided = config.get(*key).and_then(|replicas| replicas.trim().parse().ok());
        InternalTopic { name, replicas: provided.unwrap_or(DEFAULT_REPLICATION_FACTOR) }
    });
    // The canary replicates its topic itself, but the topic must not block a scale-down, even after
    // the canary is removed.
    topics.chain([InternalTopic { name: canary::TOPIC, replicas: 1 }]).collect()
}

/// Returns the default replication factor implied by the spec.
pub(crate) fn default_replication_factor(spec: &ClusterSpec) -> i32 {
    let provided =
        spec.config.get(REPLICATION_FACTOR_KEY).and_then(|replicas| replicas.trim().parse().ok());
    let is_large = usize::try_from(spec.broker_count()).is_ok_and(is_replicated);
    provided.unwrap_or(if is_large { DEFAULT_REPLICATION_FACTOR as i32 } else { 1 })
}

/// Returns whether a cluster of this size defaults to three replicas.
fn is_replicated(brokers: usize) -> bool {
    brokers >= DEFAULT_REPLICATION_FACTOR
}

/// A cluster's past durability settings.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DurabilityHistory {
    /// Whether writes have required multiple replicas. That guarantee is then kept where possible.
    pub(crate) is_replicated: bool,
    /// Whether brokers reject writes to topics with fewer replicas than the minimum ISR, which
    /// growing clusters have.
    pub(crate) is_strict: bool,
}

impl DurabilityHistory {
    /// Returns whether writes require more than one replica at this cluster size.
    pub(crate) fn requires_replication(self, brokers: usize) -> bool {
        self.is_replicated || (is_replicated(brokers) && !self.is_strict)
    }
}

/// Adds the defaults for a broker count that includes departing brokers.
pub(crate) fn with_defaults(
    config: &BTreeMap<String, String>,
    brokers: usize,
    history: DurabilityHistory,
) -> BTreeMap<String, String> {
    let mut merged = config.clone();
    // An explicit replication factor disables the related defaults.
    if (is_replicated(brokers) || history.is_replicated)
        && !merged.contains_key(REPLICATION_FACTOR_KEY)
    {
        let replicas = brokers.min(DEFAULT_REPLICATION_FACTOR);
        let min_isr = brokers.min(DEFAULT_MIN_ISR);
        let min_isr = history.requires_replication(brokers).then_some((MIN_ISR_KEY, min_isr));
        for (key, value) in
            [(REPLICATION_FACTOR_KEY, replicas), (OFFSETS_REPLICATION_FACTOR_KEY, replicas)]
                .into_iter()
                .chain(min_isr)
        {
            merged.entry(key.to_owned()).or_insert_with(|| value.to_string());
        }
    }
    merged
}

/// An internal topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct InternalTopic {
    pub(crate) name: &'static str,
    /// Desired replication factor, given enough brokers.
    pub(crate) replicas: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(config: &[(&str, &str)], brokers: usize, is_replicated: bool) -> Vec<String> {
        numbers_of(config, brokers, DurabilityHistory { is_replicated, is_strict: false })
    }

    fn numbers_of(
        config: &[(&str, &str)],
        brokers: usize,
        history: DurabilityHistory,
    ) -> Vec<String> {
        let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let all = with_defaults(&config, brokers, history);
        [REPLICATION_FACTOR_KEY, MIN_ISR_KEY, OFFSETS_REPLICATION_FACTOR_KEY]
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
        assert_eq!(numbers(&[(REPLICATION_FACTOR_KEY, "2")], 3, true), ["2", "", ""]);
        assert_eq!(numbers(&[(MIN_ISR_KEY, "1")], 3, true), ["3", "1", "3"]);
    }

    #[test]
    fn each_internal_topic_has_separate_config() {
        let replicas = |config: &[(&str, &str)]| {
            let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
            internal_topics(&config).iter().map(|topic| topic.replicas).collect::<Vec<_>>()
        };
        assert_eq!(replicas(&[]), [3, 3, 3, 1]);
        assert_eq!(replicas(&[(OFFSETS_REPLICATION_FACTOR_KEY, "5")]), [5, 3, 3, 1]);
        assert_eq!(replicas(&[("transaction.state.log.replication.factor", " 2 ")]), [3, 2, 3, 1]);
    }

    #[test]
    fn growing_cluster_accepts_writes_to_single_replica_topics() {
        let strict = |is_replicated| DurabilityHistory { is_replicated, is_strict: true };
        assert_eq!(numbers_of(&[], 3, strict(false)), ["3", "", "3"]);
        assert_eq!(numbers_of(&[], 3, strict(true)), ["3", "2", "3"], "it began with three");
    }
}
