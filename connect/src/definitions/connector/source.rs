//! Source-specific keys.

use super::*;

const TOPIC_CREATION: &str = "Topic Creation";
const EXACTLY_ONCE: &str = "Exactly Once Support";
const OFFSETS: &str = "offsets.topic";

/// Defines the source connector keys.
pub fn source_def() -> ConfigDef {
    common_def().extend(topic_creation_def()).extend(exactly_once_def())
}

fn topic_creation_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::optional(TOPIC_CREATION_PARTITIONS, ConfigType::Int)
                .doc(
                    Importance::Low,
                    "The partition count of topics that this connector creates; -1 is the \
                     broker's default. If neither this nor the replication factor is set, the \
                     broker's automatic topic creation applies.",
                )
                .check(Validator::at_least(-1))
                .show(TOPIC_CREATION, 1, Width::Short, "Partitions"),
        )
        .define(
            ConfigKey::optional(TOPIC_CREATION_REPLICATION, ConfigType::Short)
                .doc(
                    Importance::Low,
                    "The replication factor of topics that this connector creates; -1 is the broker's default.",
                )
                .check(Validator::at_least(-1))
                .show(TOPIC_CREATION, 2, Width::Short, "Replication factor"),
        )
        .define(
            ConfigKey::with_default(TOPIC_CREATION_GROUPS, ConfigType::List, "")
                .doc(
                    Importance::Low,
                    "Groups of topics with separate settings in topic.creation.GROUP.*. A topic \
                     belongs to the first group whose 'include' patterns match it and whose \
                     'exclude' patterns do not. It inherits the default partitions and replication \
                     factor.",
                )
                .show(TOPIC_CREATION, 3, Width::Long, "Topic Creation Groups"),
        )
}

fn exactly_once_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::with_default(EXACTLY_ONCE_SUPPORT, ConfigType::String, "requested")
                .doc(
                    Importance::Medium,
                    "'required': the configuration is rejected unless the worker and the \
                     connector deliver exactly once. 'requested': it is accepted either way.",
                )
                .check(Validator::Custom(|text| one_of_any_case(text, &["required", "requested"])))
                .show(EXACTLY_ONCE, 1, Width::Short, "Exactly once support"),
        )
        .define(
            ConfigKey::with_default(TRANSACTION_BOUNDARY, ConfigType::String, "poll")
                .doc(
                    Importance::Medium,
                    "When an exactly-once task commits its transaction: after each 'poll', at an 'interval', or when the \
                     'connector' requests it.",
                )
                .check(Validator::Custom(|text| one_of_any_case(text, &["poll", "interval", "connector"])))
                .show(EXACTLY_ONCE, 2, Width::Short, "Transaction Boundary"),
        )
        .define(
            ConfigKey::optional(TRANSACTION_INTERVAL_MS, ConfigType::Long)
                .doc(
                    Importance::Low,
                    "The transaction interval in milliseconds. Defaults to the worker's offset.flush.interval.ms.",
                )
                .check(Validator::at_least(0))
                .show(EXACTLY_ONCE, 3, Width::Short, "Transaction boundary interval"),
        )
        .define(
            ConfigKey::optional(OFFSETS_TOPIC, ConfigType::String)
                .doc(
                    Importance::Low,
                    "A topic for this connector's offsets. Those that it lacks are read from the worker's offset topic, \
                     which gets a copy of each.",
                )
                .show(OFFSETS, 1, Width::Long, "Offsets topic"),
        )
}
