//! The keys that name a connector, its converters and its transformations.

use super::*;

const TRANSFORMS_GROUP: &str = "Transforms";
const PREDICATES_GROUP: &str = "Predicates";

pub(super) fn identity_def() -> ConfigDef {
    let converter = |name: &str, order: i32, display_name: &str| {
        ConfigKey::optional(name, ConfigType::Class)
            .doc(
                Importance::Low,
                format!(
                    "{display_name} of this connector; without it, that of the worker is used."
                ),
            )
            .show(COMMON, order, Width::Short, display_name)
    };
    ConfigDef::new()
        .define(
            ConfigKey::required(NAME, ConfigType::String)
                .doc(Importance::High, "Globally unique name to use for this connector.")
                .check(Validator::Custom(check_name))
                .show(COMMON, 1, Width::Medium, "Connector name"),
        )
        .define(
            ConfigKey::required(CONNECTOR_CLASS, ConfigType::String)
                .doc(
                    Importance::High,
                    "Name or alias of the class for this connector, for example FileStreamSource or \
                     org.apache.kafka.connect.file.FileStreamSourceConnector.",
                )
                .show(COMMON, 2, Width::Long, "Connector class"),
        )
        .define(
            ConfigKey::with_default(TASKS_MAX, ConfigType::Int, "1")
                .doc(Importance::High, "Maximum number of tasks to use for this connector.")
                .check(Validator::Range { min: Some(1), max: Some(MAX_TASKS) })
                .show(COMMON, 3, Width::Short, "Tasks max"),
        )
        .define(
            ConfigKey::with_default("tasks.max.enforce", ConfigType::Boolean, "true")
                .doc(Importance::Low, "Deprecated. The number of tasks never exceeds tasks.max.")
                .show(COMMON, 4, Width::Short, "Enforce tasks max"),
        )
        .define(converter(KEY_CONVERTER, 5, "Key converter class"))
        .define(converter(VALUE_CONVERTER, 6, "Value converter class"))
        .define(converter(HEADER_CONVERTER, 7, "Header converter class"))
}

pub(super) fn transforms_def() -> ConfigDef {
    ConfigDef::new()
        .define(
            ConfigKey::with_default(TRANSFORMS, ConfigType::List, "")
                .doc(Importance::Low, "Aliases for the transformations to be applied to records.")
                .show(TRANSFORMS_GROUP, 1, Width::Long, "Transforms"),
        )
        .define(
            ConfigKey::with_default(PREDICATES, ConfigType::List, "")
                .doc(Importance::Low, "Aliases for the predicates used by transformations.")
                .show(PREDICATES_GROUP, 1, Width::Long, "Predicates"),
        )
        .define(
            ConfigKey::with_default("config.action.reload", ConfigType::String, "restart")
                .doc(
                    Importance::Low,
                    "Without effect: the values of config providers do not expire, and are read at each start.",
                )
                .check(Validator::OneOf(&["none", "restart"]))
                .show(COMMON, 8, Width::Medium, "Reload Action"),
        )
}

/// Maximum length of a connector name, which appears in keys, group IDs and URLs.
const MAX_NAME_BYTES: usize = 200;

fn check_name(name: &str) -> Result<(), String> {
    if name.is_empty() {
        return Err("String may not be empty".to_owned());
    }
    if name.len() > MAX_NAME_BYTES {
        return Err(format!("String may not be longer than {MAX_NAME_BYTES} bytes"));
    }
    if name.chars().any(char::is_control) {
        return Err("String may not contain control sequences".to_owned());
    }
    Ok(())
}
