//! The interface of transformations, and of the predicates that choose their records.

use super::error::DataError;
use super::record::ConnectRecord;
use crate::config::{Config, ConfigDef};

/// Changes records, one at a time, between a connector and the converters.
pub trait Transformation: Send + Sync + std::fmt::Debug {
    /// The record as it goes on; `None` drops it. `offset` is where a record that a sink reads is in Kafka.
    ///
    /// # Errors
    /// When the record cannot be changed so. It goes to the error handler.
    fn apply(
        &self,
        record: ConnectRecord,
        offset: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError>;

    /// The topic that the records of `topic` have afterwards; `None` when that depends on each record.
    fn route(&self, topic: &str) -> Option<String> {
        Some(topic.to_owned())
    }
}

/// A transformation as a plugin: its configuration keys and how to make one.
pub trait TransformationPlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// `config` has the prefix (`transforms.alias.`) taken off.
    ///
    /// # Errors
    /// When a value of the configuration does not work.
    fn make(&self, config: &Config) -> Result<Box<dyn Transformation>, DataError>;
}

/// Chooses records.
pub trait Predicate: Send + Sync + std::fmt::Debug {
    fn matches(&self, record: &ConnectRecord) -> bool;

    /// As [`Predicate::matches`], for predicates that cannot always decide. The worker calls this one.
    ///
    /// # Errors
    /// When there is no answer for this record. It goes to the error handler.
    fn test(&self, record: &ConnectRecord) -> Result<bool, DataError> {
        Ok(self.matches(record))
    }
}

/// A predicate as a plugin: its configuration keys and how to make one.
pub trait PredicatePlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// `config` has the prefix (`predicates.alias.`) taken off.
    ///
    /// # Errors
    /// When a value of the configuration does not work.
    fn make(&self, config: &Config) -> Result<Box<dyn Predicate>, DataError>;
}
