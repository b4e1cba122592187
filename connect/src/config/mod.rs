//! Worker and connector configuration, its validation and its REST representation.
//!
//! Reads configuration files, and gathers the public configuration types of the other modules.

mod connector_file;
mod file;
pub mod properties;
mod worker_file;

pub use connect_api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, ConfigValue, Importance, Parsed,
    Validator, Width, def, value, with_prefix,
};
pub use connector_file::ConnectorFile;
pub use file::{ConfigFile, FileError, FileProblem};
pub use worker_file::WorkerFile;

pub use crate::definitions::info::{ConfigInfos, ConfigKeyInfo};
pub use crate::definitions::{connector, info, secret};
pub use crate::settings::{WorkerSettings, worker};
