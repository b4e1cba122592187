//! Broker configs that the operator changes without a restart.
//!
//! Each may be a cluster-wide default in Kafka, and running brokers take it up. Some such keys are left to a roll all the same:
//!
//! - Keys that together decide which records are kept. A broker that has half of an edit may delete records that both specs keep.
//! - Limits of connections: one that refuses the operator could not be corrected.
//! - `producer.id.expiration.ms`: brokers of earlier releases accept the default and do not use it.
//! - `min.insync.replicas`: its default depends on the number of brokers and on other keys.
//!
//! The rates of moves are not here either: Rebalances set them.

const KEYS: &[&str] = &[
    "compression.gzip.level",
    "compression.type",
    "compression.zstd.level",
    "group.consumer.assignment.interval.ms",
    "group.streams.assignment.interval.ms",
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.min.cleanable.ratio",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "log.index.interval.bytes",
    "log.index.size.max.bytes",
    "log.message.timestamp.after.max.ms",
    "log.message.timestamp.before.max.ms",
    "log.roll.jitter.ms",
    "log.roll.ms",
    "log.segment.bytes",
    "message.max.bytes",
    "num.replica.fetchers",
    "transaction.partition.verification.enable",
    "unclean.leader.election.enable",
];

pub(super) fn contains(key: &str) -> bool {
    KEYS.contains(&key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_names_each_and_brokers_take_it_as_a_cluster_wide_default() {
        let manual = include_str!("../../../../docs/guides/operate/kubernetes.md");
        let tables = [
            include_str!("../../../../broker/src/config/table/groups.rs"),
            include_str!("../../../../broker/src/config/table/log.rs"),
            include_str!("../../../../broker/src/config/table/network.rs"),
            include_str!("../../../../broker/src/config/table/transactions.rs"),
        ]
        .concat();
        for key in KEYS {
            assert!(manual.contains(&format!("`{key}`")), "{key}");
            let (_, definition) = tables.split_once(&format!("name: \"{key}\",")).expect(key);
            let (_, update) = definition.split_once("update: ").unwrap();
            assert!(update.starts_with("ClusterWide"), "{key}");
        }
    }
}
