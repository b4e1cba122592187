//! Formats: how keys and values are written in topics and stores. A [`Format`] is one of the plain [`Serde`]s, or any
//! [`Codec`].

mod list;
mod numbers;
#[cfg(test)]
mod tests;
mod uuid;
mod void;
mod widened;
mod windowed;

use crate::{Serde, SerdeError, Type, Value};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use std::fmt;
use std::sync::Arc;

/// A serializer and its deserializer. Neither is given a null: that is an absent key or value in every format.
pub trait Codec: Send + Sync + fmt::Debug {
    /// Two codecs of one name read each other's bytes.
    fn name(&self) -> String;

    /// The type of what [`Codec::read`] returns.
    fn type_of(&self) -> Type;

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError>;

    fn write(&self, value: &Value) -> Result<Bytes, FormatError>;

    /// Whether it holds only some values of its type, and writes no bytes that the type's plain serde writes for another.
    #[doc(hidden)]
    fn is_narrow(&self) -> bool {
        false
    }

    /// How many bytes at the end of a key are its window. They have no part in choosing its partition in an output topic.
    fn window_bytes(&self) -> usize {
        0
    }

    /// Whether its schemas are in a registry. Then equal values may have different bytes, and no store or repartition topic has the
    /// format.
    fn uses_registry(&self) -> bool {
        false
    }

    /// For a codec that uses a registry: fetches the schema that it lacks for `purpose`; `None` if it lacks none. [`Codec::read`] and
    /// [`Codec::write`] never wait, so a worker calls this before them, and again for as long as it fails.
    fn fetch(&self, _purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        None
    }

    /// For a codec that writes with a registry: its subject, and the schema that it registers there, if it does.
    fn subject(&self) -> Option<(&str, Option<&str>)> {
        None
    }
}

/// What a schema is needed for.
#[derive(Clone, Copy, Debug)]
pub enum Purpose<'a> {
    Reading(&'a Bytes),
    Writing,
}

/// A request to a registry. It fails with the reason why the worker has to wait. That the registry does not have the schema of a record
/// is no failure here, but one of [`Codec::read`].
pub type Fetch<'a> = BoxFuture<'a, Result<(), String>>;

/// Bytes that are not in their format, or a value that the format cannot hold.
#[derive(Debug, thiserror::Error, PartialEq)]
#[non_exhaustive]
pub enum FormatError {
    #[error(transparent)]
    Serde(#[from] SerdeError),
    #[error("{0}")]
    Codec(String),
}

impl FormatError {
    fn wrong_type(value: &Value, codec: &dyn Codec) -> FormatError {
        FormatError::Codec(format!("a {} cannot be written as {}", value.type_of(), codec.name()))
    }
}

/// The format of a key or value.
#[derive(Clone, Debug)]
pub struct Format(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Plain(Serde),
    Codec(Arc<dyn Codec>),
}

impl From<Serde> for Format {
    fn from(serde: Serde) -> Format {
        Format(Kind::Plain(serde))
    }
}

impl Format {
    pub fn new(codec: impl Codec + 'static) -> Format {
        Format(Kind::Codec(Arc::new(codec)))
    }

    /// The format that a `StreamsApp` calls `name`, unless it uses a registry.
    pub(crate) fn from_name(name: &str) -> Option<Format> {
        if let Some(element) = name.strip_prefix("list(").and_then(|rest| rest.strip_suffix(')')) {
            return Format::from_name(element).map(Format::list);
        }
        match name {
            "int" => Some(Format::int()),
            "short" => Some(Format::short()),
            "float" => Some(Format::float()),
            "uuid" => Some(Format::uuid()),
            "void" => Some(Format::void()),
            plain => Serde::from_name(plain).map(Format::from),
        }
    }

    /// The plain serde that this format is; `Serde::Bytes` for a codec.
    pub fn serde(&self) -> Serde {
        match &self.0 {
            Kind::Plain(serde) => *serde,
            Kind::Codec(_) => Serde::Bytes,
        }
    }

    pub fn type_of(&self) -> Type {
        match &self.0 {
            Kind::Plain(serde) => serde.type_of(),
            Kind::Codec(codec) => codec.type_of(),
        }
    }

    /// Whether keys have to be repartitioned to meet those of `other`. Windowed keys never are: in users' topics their windows have no
    /// part in choosing the partition.
    pub(crate) fn partitions_unlike(&self, other: &Format) -> bool {
        self != other && self.window_bytes() == 0 && other.window_bytes() == 0
    }

    pub(crate) fn window_bytes(&self) -> usize {
        match &self.0 {
            Kind::Plain(_) => 0,
            Kind::Codec(codec) => codec.window_bytes(),
        }
    }

    pub(crate) fn is_plain(&self) -> bool {
        matches!(self.0, Kind::Plain(_))
    }

    pub(crate) fn uses_registry(&self) -> bool {
        matches!(&self.0, Kind::Codec(codec) if codec.uses_registry())
    }

    /// Whether steps can rely on how a topic with such keys is partitioned. The bytes of a key depend on the id of its schema, and
    /// lists are JSON in repartition topics.
    pub(crate) fn keeps_partitions(&self) -> bool {
        !self.uses_registry() && !matches!(self.type_of(), Type::List(_))
    }

    /// See [`Codec::fetch`].
    pub fn fetch(&self, purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        match &self.0 {
            Kind::Plain(_) => None,
            Kind::Codec(codec) => codec.fetch(purpose),
        }
    }

    /// See [`Codec::subject`].
    pub fn subject(&self) -> Option<(&str, Option<&str>)> {
        match &self.0 {
            Kind::Plain(_) => None,
            Kind::Codec(codec) => codec.subject(),
        }
    }

    pub fn read(&self, bytes: Option<&Bytes>) -> Result<Value, FormatError> {
        match (&self.0, bytes) {
            (_, None) => Ok(Value::Null),
            (Kind::Plain(serde), bytes) => Ok(serde.read(bytes)?),
            (Kind::Codec(codec), Some(bytes)) => codec.read(bytes),
        }
    }

    pub fn write(&self, value: &Value) -> Result<Option<Bytes>, FormatError> {
        match &self.0 {
            Kind::Plain(serde) => Ok(serde.write(value)?),
            Kind::Codec(_) if value.is_null() => Ok(None),
            Kind::Codec(codec) => codec.write(value).map(Some),
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Plain(serde) => f.write_str(serde.name()),
            Kind::Codec(codec) => f.write_str(&codec.name()),
        }
    }
}

impl PartialEq for Format {
    fn eq(&self, other: &Format) -> bool {
        self.to_string() == other.to_string()
    }
}
