//! Converters between Kafka's bytes and Connect's data model.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use protocol::Str;

use super::error::DataError;
use super::value::SchemaAndValue;
use crate::config::{Config, ConfigDef};

/// Converts keys or values, like Kafka's `fromConnectData` and `toConnectData`. `topic` supports
/// per-topic schemas.
#[allow(clippy::wrong_self_convention)]
pub trait Converter: Send + Sync + std::fmt::Debug {
    /// Serializes a key or value. Returns `None` for null.
    ///
    /// # Errors
    /// If the converter does not support the value's type.
    fn from_connect(&self, topic: &str, value: &SchemaAndValue)
    -> Result<Option<Bytes>, DataError>;

    /// Deserializes a key or value.
    ///
    /// # Errors
    /// If the bytes are not in this converter's format.
    fn to_connect(&self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError>;

    /// As [`Converter::from_connect`], for converters that write headers as well, such as the id of
    /// a schema. The worker calls this one.
    ///
    /// # Errors
    /// As [`Converter::from_connect`]; also [`DataError::lacking`].
    fn from_connect_with(
        &self,
        topic: &str,
        _headers: &mut Vec<RawHeader>,
        value: &SchemaAndValue,
    ) -> Result<Option<Bytes>, DataError> {
        self.from_connect(topic, value)
    }

    /// As [`Converter::to_connect`], for converters that read headers as well. The worker calls
    /// this one.
    ///
    /// # Errors
    /// As [`Converter::to_connect`]; also [`DataError::lacking`].
    fn to_connect_with(
        &self,
        topic: &str,
        _headers: &[RawHeader],
        bytes: Option<&Bytes>,
    ) -> Result<SchemaAndValue, DataError> {
        self.to_connect(topic, bytes)
    }

    /// Returns a converter that accepts and rejects the same input, but reads every value except
    /// null as [JSON text](crate::json::text_value). Only a converter of schemaless JSON has one.
    fn json_text_reader(&self) -> Option<Box<dyn Converter>> {
        None
    }

    /// Returns whether optional bytes are always written unchanged, without adding headers. The
    /// worker may then forward encoded records without calling the converter.
    fn preserves_bytes(&self) -> bool {
        false
    }

    /// Fetches a missing dependency ([`DataError::lacks`]) so that the conversion can be retried.
    ///
    /// # Errors
    /// If it does not exist. The error is retriable if its source is unavailable.
    fn fetch<'a>(&'a self, _what: &'a str) -> BoxFuture<'a, Result<(), DataError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// A serialized record header.
pub type RawHeader = (Str, Option<Bytes>);

/// Converts header values.
#[allow(clippy::wrong_self_convention)]
pub trait HeaderConverter: Send + Sync + std::fmt::Debug {
    /// # Errors
    /// If the converter does not support the value's type.
    fn from_connect(&self, value: &SchemaAndValue) -> Result<Option<Bytes>, DataError>;

    /// # Errors
    /// If the bytes are not in this converter's format.
    fn to_connect(&self, bytes: Option<&Bytes>) -> Result<SchemaAndValue, DataError>;

    /// As [`Converter::preserves_bytes`].
    fn preserves_bytes(&self) -> bool {
        false
    }
}

/// Whether a converter is for keys or for values: the defaults of some differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Key,
    Value,
}

/// Configuration keys and factory of a converter.
pub trait ConverterPlugin: Send + Sync {
    fn config_def(&self) -> ConfigDef;

    /// Creates a converter. `config` has its prefix (`key.converter.`) stripped.
    ///
    /// # Errors
    /// If the configuration is invalid.
    fn make(&self, role: Role, config: &Config) -> Result<Box<dyn Converter>, DataError>;
}
