//! The keys with which a worker's own topics are made: `config.storage.*`, `offset.storage.*` and `status.storage.*`.

use super::WorkerSettings;
use crate::config::with_prefix;
use crate::kafka::TopicSpec;

/// The prefixes of the three topics' keys.
pub(crate) const CONFIG_STORAGE: &str = "config.storage.";
pub(crate) const OFFSET_STORAGE: &str = "offset.storage.";
pub(crate) const STATUS_STORAGE: &str = "status.storage.";

const REPLICATION_FACTOR: &str = "replication.factor";

/// Whether a name after such a prefix is passed to the broker. The topics must be compacted, whatever a key says.
pub(crate) fn is_topic_config(name: &str) -> bool {
    !["topic", "partitions", REPLICATION_FACTOR, "file.filename", "cleanup.policy"].contains(&name)
}

impl WorkerSettings {
    /// `spec` with the replication factor and the topic's configs that the keys with this prefix give.
    pub(crate) fn topic_spec(&self, prefix: &str, mut spec: TopicSpec) -> TopicSpec {
        for (name, value) in with_prefix(&self.properties, prefix) {
            if name == REPLICATION_FACTOR {
                spec.replication_factor = value.trim().parse().unwrap_or(spec.replication_factor);
            } else if is_topic_config(&name) {
                spec.configs.insert(name, value.trim().to_owned());
            }
        }
        spec
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topic_has_its_own_replicas_and_configs_and_is_compacted() {
        let properties = [
            ("offset.storage.replication.factor", "5 "),
            ("offset.storage.min.insync.replicas", "3"),
            ("offset.storage.cleanup.policy", "delete"),
            ("offset.storage.partitions", "7"),
        ];
        let settings =
            WorkerSettings::new(properties.map(|(k, v)| (k.into(), v.into())).into()).unwrap();
        let plain = TopicSpec::internal("a", 1, 2);
        assert_eq!(settings.topic_spec(STATUS_STORAGE, plain.clone()), plain);
        let mut expected = TopicSpec::internal("a", 1, 5);
        expected.configs.insert("min.insync.replicas".to_owned(), "3".to_owned());
        assert_eq!(settings.topic_spec(OFFSET_STORAGE, plain), expected);
    }
}
