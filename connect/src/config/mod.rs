//! Worker and connector configuration, its validation and its REST representation.

pub mod connector;
mod connector_file;
mod file;
pub(crate) mod group;
pub mod info;
pub mod properties;
pub mod secret;
pub mod worker;
mod worker_file;

pub use connect_api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, ConfigValue, Importance, Parsed,
    Validator, Width, def, value, with_prefix,
};
pub use connector_file::ConnectorFile;
pub use file::{ConfigFile, FileError, FileProblem};
pub use info::{ConfigInfos, ConfigKeyInfo};
pub use worker::WorkerSettings;
pub use worker_file::WorkerFile;
