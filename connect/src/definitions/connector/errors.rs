//! Error handling keys.

use super::*;

const ERRORS: &str = "Error Handling";

pub(super) fn errors_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::with_default(ERRORS_RETRY_TIMEOUT, ConfigType::Long, "0")
                .doc(
                    Importance::Medium,
                    "How long a failed operation is retried, in milliseconds; 0 disables retries \
                     and -1 retries indefinitely.",
                )
                .check(Validator::at_least(-1))
                .show(ERRORS, 1, Width::Medium, "Retry Timeout for Errors"),
        )
        .define(
            ConfigKey::with_default(ERRORS_RETRY_DELAY_MAX_MS, ConfigType::Long, "60000")
                .doc(
                    Importance::Medium,
                    "The maximum delay between retries, in milliseconds. The delay starts at 300 ms and doubles.",
                )
                .check(Validator::at_least(1))
                .show(ERRORS, 2, Width::Medium, "Maximum Delay Between Retries for Errors"),
        )
        .define(
            ConfigKey::with_default(ERRORS_TOLERANCE, ConfigType::String, "none")
                .doc(
                    Importance::Medium,
                    "'none': a record that cannot be handled makes its task FAILED. 'all': it is skipped.",
                )
                .check(Validator::OneOf(&["none", "all"]))
                .show(ERRORS, 3, Width::Short, "Error Tolerance"),
        )
        .define(
            ConfigKey::with_default(ERRORS_LOG_ENABLE, ConfigType::Boolean, "false")
                .doc(
                    Importance::Medium,
                    "Whether errors that are tolerated are logged as well.",
                )
                .show(ERRORS, 4, Width::Short, "Log Errors"),
        )
        .define(
            ConfigKey::with_default(ERRORS_LOG_INCLUDE_MESSAGES, ConfigType::Boolean, "false")
                .doc(
                    Importance::Medium,
                    "Whether that log shows the record's position, and error details that can quote it.",
                )
                .show(ERRORS, 5, Width::Short, "Log Error Details"),
        )
}

pub(super) fn dead_letters_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::with_default(DLQ_TOPIC, ConfigType::String, "")
                .doc(
                    Importance::Medium,
                    "The topic for failed records when errors are tolerated. Empty: they are dropped.",
                )
                .show(ERRORS, 6, Width::Medium, "Dead Letter Queue Topic Name"),
        )
        .define(
            ConfigKey::with_default(DLQ_REPLICATION_FACTOR, ConfigType::Short, "-1")
                .doc(
                    Importance::Medium,
                    "The replication factor for creating the dead letter topic; -1 is the \
                     broker's default (Kafka's default is 3, which fails on a single broker).",
                )
                .check(Validator::at_least(-1))
                .show(ERRORS, 7, Width::Medium, "Dead Letter Queue Topic Replication Factor"),
        )
        .define(
            ConfigKey::with_default(DLQ_CONTEXT_HEADERS, ConfigType::Boolean, "false")
                .doc(
                    Importance::Medium,
                    "Whether dead letters carry headers that say where the record came from and what went wrong.",
                )
                .show(ERRORS, 8, Width::Medium, "Enable Error Context Headers"),
        )
}
