//! Configuration keys common to all connectors (Kafka's `ConnectorConfig`).

mod common;
mod errors;
mod source;

use common::{identity_def, transforms_def};
use errors::{dead_letters_def, errors_def};
pub use source::source_def;

use crate::api::config::{ConfigDef, ConfigKey, ConfigType, Importance, Parsed, Validator, Width};

pub const NAME: &str = "name";
pub const CONNECTOR_CLASS: &str = "connector.class";
pub const TASKS_MAX: &str = "tasks.max";
pub const KEY_CONVERTER: &str = "key.converter";
pub const VALUE_CONVERTER: &str = "value.converter";
pub const HEADER_CONVERTER: &str = "header.converter";
pub const TRANSFORMS: &str = "transforms";
pub const PREDICATES: &str = "predicates";
pub const ERRORS_TOLERANCE: &str = "errors.tolerance";
pub const ERRORS_RETRY_TIMEOUT: &str = "errors.retry.timeout";
pub const ERRORS_RETRY_DELAY_MAX_MS: &str = "errors.retry.delay.max.ms";
pub const ERRORS_LOG_ENABLE: &str = "errors.log.enable";
pub const ERRORS_LOG_INCLUDE_MESSAGES: &str = "errors.log.include.messages";
pub const TOPICS: &str = "topics";
pub const TOPICS_REGEX: &str = "topics.regex";
pub const DLQ_TOPIC: &str = "errors.deadletterqueue.topic.name";
pub const DLQ_REPLICATION_FACTOR: &str = "errors.deadletterqueue.topic.replication.factor";
pub const DLQ_CONTEXT_HEADERS: &str = "errors.deadletterqueue.context.headers.enable";
pub const EXACTLY_ONCE_SUPPORT: &str = "exactly.once.support";
pub const TRANSACTION_BOUNDARY: &str = "transaction.boundary";
pub const TRANSACTION_INTERVAL_MS: &str = "transaction.boundary.interval.ms";
pub const OFFSETS_TOPIC: &str = "offsets.storage.topic";
pub const TOPIC_CREATION_PARTITIONS: &str = "topic.creation.default.partitions";
pub const TOPIC_CREATION_REPLICATION: &str = "topic.creation.default.replication.factor";
pub(crate) const TOPIC_CREATION_GROUPS: &str = "topic.creation.groups";
/// Prefix of the configs for topics that a source creates.
pub const TOPIC_CREATION_DEFAULT_PREFIX: &str = "topic.creation.default.";

/// Maximum tasks per connector, which bounds the work that one request can start.
pub const MAX_TASKS: i64 = 1000;

const COMMON: &str = "Common";

/// Defines the sink connector keys.
pub fn sink_def() -> ConfigDef {
    common_def()
        .define(
            ConfigKey::with_default(TOPICS, ConfigType::List, "")
                .doc(Importance::High, "Topics to read, separated by commas.")
                .show(COMMON, 4, Width::Long, "Topics"),
        )
        .define(
            ConfigKey::with_default(TOPICS_REGEX, ConfigType::String, "")
                .doc(
                    Importance::High,
                    "A Java regular expression. Topics whose whole name matches are consumed. An \
                     alternative to 'topics'.",
                )
                .show(COMMON, 4, Width::Long, "Topics regex"),
        )
}

/// A case-insensitive [`Validator::OneOf`].
pub(crate) fn one_of_any_case(text: &str, words: &[&str]) -> Result<(), String> {
    if words.iter().any(|word| word.eq_ignore_ascii_case(text)) {
        return Ok(());
    }
    Err(format!("String must be one of (case insensitive): {}", words.join(", ")))
}

pub(crate) fn equals_ignore_case(parsed: &Parsed, key: &str, word: &str) -> bool {
    parsed.text(key).is_some_and(|text| text.eq_ignore_ascii_case(word))
}

fn common_def() -> ConfigDef {
    identity_def().extend(transforms_def()).extend(errors_def()).extend(dead_letters_def())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::config::Config;

    fn problems(def: &ConfigDef, pairs: &[(&str, &str)]) -> Vec<String> {
        let config: Config =
            pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        def.parse(&config).1.into_iter().map(|p| p.key).collect()
    }

    #[test]
    fn accepts_minimal_source_and_sink() {
        let base = [(NAME, "a"), (CONNECTOR_CLASS, "FileStreamSource")];
        assert!(problems(&source_def(), &base).is_empty());
        assert!(problems(&sink_def(), &base).is_empty());
    }

    #[test]
    fn rejects_unsupported_settings() {
        let base = [(NAME, "a\nb"), (CONNECTOR_CLASS, "X"), ("exactly.once.support", "always")];
        let rejected = [NAME, "exactly.once.support"];
        assert_eq!(problems(&source_def(), &base), rejected);
    }
}
