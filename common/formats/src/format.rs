//! Traits that every format implements.

use std::fmt::Debug;

use bytes::Bytes;
use connect_api::{Schema, SchemaAndValue, Value};

/// The schema parameter with which a [lossless decoder](Format::lossless_decoder) names a type,
/// such as `timestamp-micros`, `uint64` or `google.protobuf.Timestamp`.
pub const LOGICAL_TYPE: &str = "vltava.logical.type";

/// A schema as stored in a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Definition {
    pub text: String,
    /// Names and texts of the referenced schemas, dependencies first.
    pub imports: Vec<(String, String)>,
}

impl Definition {
    /// Creates a definition without references.
    pub fn new(text: impl Into<String>) -> Definition {
        Definition { text: text.into(), imports: Vec::new() }
    }
}

/// The required compatibility between the target schema and the values' schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// The target was generated from the values' schema by [`Format::describe`].
    Own,
    /// An external target that must accept everything the values' schema allows.
    Strict,
    /// An external target that must accept only the actual values.
    Lenient,
}

/// A schema language, and the encoding that goes with it.
pub trait Format: Debug + Send + Sync {
    /// Returns the registry's schema type, such as `AVRO`.
    fn schema_type(&self) -> &'static str;

    /// Returns the schema text for `schema`, or for schemaless values.
    ///
    /// # Errors
    /// If the format cannot express the schema.
    fn describe(&self, schema: Option<&Schema>) -> Result<String, FormatError>;

    /// Returns the schema's record name, if any.
    fn record_name(&self, definition: &Definition) -> Option<String>;

    /// Creates an encoder that writes values of `schema` in the `target` schema.
    ///
    /// # Errors
    /// If the schemas are incompatible.
    fn encoder(
        &self,
        schema: Option<&Schema>,
        target: &Definition,
        fit: Fit,
    ) -> Result<Box<dyn Encoder>, FormatError>;

    /// Creates a decoder. Values get `version` unless the schema specifies one.
    ///
    /// # Errors
    /// When the schema is not valid, or Connect's data model cannot hold it.
    fn decoder(
        &self,
        definition: &Definition,
        version: Option<i32>,
    ) -> Result<Box<dyn Decoder>, FormatError>;

    /// Creates a decoder for callers that have more types than Connect. A value of such a type is
    /// read as its underlying type, with the parameter [`LOGICAL_TYPE`].
    ///
    /// # Errors
    /// As for [`Format::decoder`].
    fn lossless_decoder(&self, definition: &Definition) -> Result<Box<dyn Decoder>, FormatError> {
        self.decoder(definition, None)
    }
}

/// Writes the values of one schema.
pub trait Encoder: Debug + Send + Sync {
    /// Appends to `out`.
    ///
    /// # Errors
    /// If the value does not match the schema. `out` may then hold partial output.
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), FormatError>;

    /// Returns the length of the message indexes that start each encoded value.
    fn index_bytes(&self) -> usize {
        0
    }
}

/// Reads the values of one schema.
pub trait Decoder: Debug + Send + Sync {
    /// The value's strings and bytes may be views into `payload`.
    ///
    /// # Errors
    /// If the bytes do not match the schema.
    fn decode(&self, payload: &Bytes) -> Result<SchemaAndValue, FormatError>;

    /// Returns the schema of decoded values. For Protobuf, uses the first message.
    ///
    /// # Errors
    /// If the values are schemaless, or the schema is recursive and so depends on the values.
    fn schema(&self) -> Result<Schema, FormatError>;
}

/// An error converting a schema or value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// No value of this schema can be converted.
    #[error("{0}")]
    Schema(String),
    /// This value cannot be converted, but others may be.
    #[error("{0}")]
    Data(String),
    #[error("field \"{0}\": {1}")]
    InField(String, Box<FormatError>),
}

impl FormatError {
    pub(crate) fn schema(reason: impl ToString) -> FormatError {
        FormatError::Schema(reason.to_string())
    }

    pub(crate) fn data(reason: impl ToString) -> FormatError {
        FormatError::Data(reason.to_string())
    }

    pub(crate) fn in_field(self, name: &str) -> FormatError {
        FormatError::InField(name.to_owned(), Box::new(self))
    }

    #[cold]
    pub(crate) fn ended() -> FormatError {
        FormatError::data("the bytes end before the value does")
    }

    pub(crate) fn name_taken(name: &str) -> FormatError {
        FormatError::Schema(format!("two different types are called {name}; rename one"))
    }

    pub(crate) fn unexpected(value: &Value) -> FormatError {
        FormatError::Data(match value.type_() {
            Some(type_) => format!("the schema does not allow a value of type {type_} here"),
            None => "the schema does not allow null here".to_owned(),
        })
    }
}
