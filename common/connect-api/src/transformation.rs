//! The interface of transformations, and of the predicates that choose their records.

use super::error::DataError;
use super::record::ConnectRecord;
use crate::config::{Config, ConfigDef};

/// Changes records, one at a time, between a connector and the converters.
pub trait Transformation: Send + Sync + std::fmt::Debug {
    /// Transforms a record, or returns `None` to drop it. `offset` is a sink record's Kafka offset.
    ///
    /// # Errors
    /// If the record cannot be transformed. It is passed to the error handler.
    fn apply(
        &self,
        record: ConnectRecord,
        offset: Option<i64>,
    ) -> Result<Option<ConnectRecord>, DataError>;

    /// Returns the output topic for `topic`, or `None` if it depends on the record.
    fn route(&self, topic: &str) -> Option<String> {
        Some(topic.to_owned())
    }
}

/// Configuration keys and factory of a transformation.
pub trait TransformationPlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// Creates a transformation. `config` has its prefix (`transforms.alias.`) stripped.
    ///
    /// # Errors
    /// If the configuration is invalid.
    fn make(&self, config: &Config) -> Result<Box<dyn Transformation>, DataError>;
}

/// Selects the records to which a transformation applies.
pub trait Predicate: Send + Sync + std::fmt::Debug {
    fn matches(&self, record: &ConnectRecord) -> bool;

    /// Fallible version of [`Predicate::matches`], which is the one that the worker calls.
    ///
    /// # Errors
    /// If the predicate cannot be evaluated. The record is passed to the error handler.
    fn test(&self, record: &ConnectRecord) -> Result<bool, DataError> {
        Ok(self.matches(record))
    }
}

/// Configuration keys and factory of a predicate.
pub trait PredicatePlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// Creates a predicate. `config` has its prefix (`predicates.alias.`) stripped.
    ///
    /// # Errors
    /// If the configuration is invalid.
    fn make(&self, config: &Config) -> Result<Box<dyn Predicate>, DataError>;
}
