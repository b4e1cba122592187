//! Formats: how keys and values are written in topics and stores. A [`Format`] is one of the plain
//! [`Serde`]s, or any [`Codec`].

pub(crate) mod csv;
mod keys;
mod list;
mod numbers;
#[cfg(test)]
mod tests;
mod uuid;
mod void;
mod widened;
mod windowed;

pub(crate) use keys::KeyEncoding;

use crate::json::{Decoding, Numbers};
use crate::value::{Fields, logical};
use crate::{Serde, SerdeError, Type, Value};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use std::fmt;
use std::sync::Arc;

/// A serializer and deserializer. Neither receives nulls, which every format encodes as an absent
/// key or value.
pub trait Codec: Send + Sync + fmt::Debug {
    /// Returns the codec's name. Codecs with the same name must be wire-compatible.
    fn name(&self) -> String;

    /// Returns the type of the values from [`Codec::read`].
    fn type_of(&self) -> Type;

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError>;

    /// Reads for a format [with exact numbers](Format::with_exact_numbers). Only a codec that
    /// contains JSON needs to override this.
    fn read_exact(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        self.read(bytes)
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError>;

    /// Returns whether the codec supports only a subset of its type, with encodings that never
    /// collide with the plain serde's encoding of another value.
    #[doc(hidden)]
    fn is_narrow(&self) -> bool {
        false
    }

    /// Returns the length of a key's window suffix, which is ignored when partitioning output
    /// topics.
    fn window_bytes(&self) -> usize {
        0
    }

    /// Returns whether the codec uses a schema registry. If so, equal values may encode
    /// differently, and stores and repartition topics cannot use it.
    fn uses_registry(&self) -> bool {
        false
    }

    /// Fetches the schema needed for `purpose`, or returns `None` if none is missing.
    /// [`Codec::read`] and [`Codec::write`] never block, so a worker calls this first and retries
    /// until it succeeds.
    fn fetch(&self, _purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        None
    }

    /// Returns a registry writer's subject and the schema that it registers, if any.
    fn subject(&self) -> Option<(&str, Option<&str>)> {
        None
    }
}

/// The operation that needs a schema.
#[derive(Clone, Copy, Debug)]
pub enum Purpose<'a> {
    Reading(&'a Bytes),
    Writing,
}

/// A registry request, whose error explains why the worker must wait. An unknown record schema is
/// reported by [`Codec::read`] instead.
pub type Fetch<'a> = BoxFuture<'a, Result<(), String>>;

/// A serialization or deserialization error.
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
pub struct Format(Kind, Decoding);

#[derive(Clone, Debug)]
enum Kind {
    Plain(Serde),
    Codec(Arc<dyn Codec>),
}

impl From<Serde> for Format {
    fn from(serde: Serde) -> Format {
        Format(Kind::Plain(serde), Decoding::default())
    }
}

impl Format {
    pub fn new(codec: impl Codec + 'static) -> Format {
        Format(Kind::Codec(Arc::new(codec)), Decoding::default())
    }

    /// Preserves the text of JSON numbers, as a `StreamsApp` does for its values. A number that a
    /// double would alter, such as `12.50`, is read as a [`Value::String`] of the kind
    /// [`protocol::TextKind::Number`].
    #[must_use]
    pub fn with_exact_numbers(self) -> Format {
        Format(self.0, Decoding { numbers: Numbers::Exact, ..self.1 })
    }

    /// Reads values as a `StreamsApp` does: with exact numbers, and the types of Connect envelopes.
    pub(crate) fn for_app(self) -> Format {
        Format(self.0, Decoding { has_envelopes: true, ..self.1 }).with_exact_numbers()
    }

    /// Completes a value that was read from JSON.
    #[inline]
    pub(crate) fn with_types(&self, value: Value) -> Value {
        if self.1.has_envelopes { logical::with_payload_types(value) } else { value }
    }

    /// Returns the format in which a `StreamsApp` stores values of type `ty`.
    pub(crate) fn for_values(ty: &Type) -> Format {
        Format::from(Serde::for_type(ty)).for_app()
    }

    pub(crate) fn decoding(&self) -> &Decoding {
        &self.1
    }

    /// Selects the fields that a source builds. [`Format::read`] always builds all of them.
    pub(crate) fn select(&mut self, projection: Fields) {
        self.1.projection = logical::select_schema(projection);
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

    /// Returns the plain serde, or `Serde::Bytes` for a codec.
    #[inline]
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

    /// Returns whether co-partitioning with `other` requires a repartition. Never true for windowed
    /// keys, whose windows do not affect partitioning in user topics.
    pub(crate) fn partitions_differently(&self, other: &Format) -> bool {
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

    /// Returns whether steps can rely on the partitioning of such keys. Registry keys vary with the
    /// schema id, and lists become JSON in repartition topics.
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
            (Kind::Plain(serde), bytes) => {
                Ok(self.with_types(serde.read_with(bytes, self.1.numbers)?))
            }
            (Kind::Codec(codec), Some(bytes)) if self.1.numbers == Numbers::Exact => {
                codec.read_exact(bytes)
            }
            (Kind::Codec(codec), Some(bytes)) => codec.read(bytes),
        }
    }

    pub fn write(&self, value: &Value) -> Result<Option<Bytes>, FormatError> {
        match &self.0 {
            Kind::Plain(serde) => Ok(serde.write_with(value, self.1.numbers)?),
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
