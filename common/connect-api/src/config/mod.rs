//! Definition, parsing and validation of configurations.

pub mod def;
pub mod keys;
mod problem;
pub mod value;
mod values;

use std::collections::BTreeMap;

pub use def::{ConfigDef, ConfigKey, ConfigType, Importance, Validator, Width};
pub use problem::ConfigProblem;
pub use value::{ConfigValue, Parsed};
pub use values::{Values, choose};

/// A raw configuration, sorted by key.
pub type Config = BTreeMap<String, String>;

/// Returns the entries of `config` that start with `prefix`, with the prefix stripped.
pub fn with_prefix(config: &Config, prefix: &str) -> Config {
    config
        .iter()
        .filter_map(|(key, value)| Some((key.strip_prefix(prefix)?.to_owned(), value.clone())))
        .collect()
}
