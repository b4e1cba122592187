//! Removes the framing of a key or a value.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use connect_api::{Role, Schema, Value};
use connect_formats::wire::{self, SchemaId};
use sql::relation::Format;
use sql_types::{Error, Result};

use crate::codec::csv::Csv;
use crate::codec::invalid_data;
use crate::codec::json::{self, Envelopes};
use crate::codec::options::Options;
use crate::codec::recent::Recent;
use crate::codec::registry::{Registry, Requests, Schemas, WriterSchema};
use crate::codec::scalar::utf8;

const BYTE_ORDER_MARK: char = '\u{feff}';
/// The number of fields that are searched for a suggestion.
const MAX_FIELD_NAMES: usize = 256;

/// A key or a value, or a part of one.
#[derive(Debug)]
pub(super) enum Payload<'a> {
    /// Text without whitespace around it, which may not have been validated.
    Json(&'a str, Option<Schema>),
    Connect(Cow<'a, Value>, Option<Schema>),
    Csv(&'a Csv, Vec<Cow<'a, str>>),
    /// Text or bytes without fields.
    Raw,
}

impl Payload<'_> {
    pub(super) fn is_null(&self) -> bool {
        match self {
            Self::Json(text, _) => *text == "null",
            Self::Connect(value, _) => value.is_null(),
            Self::Csv(..) | Self::Raw => false,
        }
    }

    pub(super) fn has_fields(&self) -> bool {
        match self {
            Self::Json(text, _) => text.starts_with('{'),
            Self::Connect(value, _) => matches!(**value, Value::Struct(_)),
            Self::Csv(..) => true,
            Self::Raw => false,
        }
    }

    /// Returns the names of the first fields.
    pub(super) fn field_names(&self) -> Vec<String> {
        match self {
            Self::Json(text, _) => json::member_names(text, MAX_FIELD_NAMES).unwrap_or_default(),
            Self::Connect(value, _) => {
                let Value::Struct(record) = &**value else { return Vec::new() };
                let fields = record.schema().fields().iter().take(MAX_FIELD_NAMES);
                fields.map(|field| field.name.clone()).collect()
            }
            Self::Csv(..) | Self::Raw => Vec::new(),
        }
    }
}

#[derive(Clone, Debug)]
enum Encoding {
    Json,
    Csv(Csv),
    Raw,
    /// The wire format of a registry. Each record names its schema, of any language.
    Framed,
    /// `Framed` or `Json`, which never begin with the same byte. A key can also be `Raw`.
    Undeclared,
}

#[derive(Clone, Debug)]
pub(super) struct Parser {
    role: Role,
    encoding: Encoding,
    registry: Option<Registry>,
    schemas: Recent<SchemaId, Arc<WriterSchema>>,
    /// `None` if Connect's envelope is read as any other object.
    envelopes: Option<Envelopes>,
}

impl Parser {
    pub(super) fn new(
        role: Role,
        format: Option<Format>,
        schemas: &Schemas,
        options: &mut Options<'_>,
    ) -> Result<Self> {
        let encoding = match format.map(|format| schemas.resolve(format)).transpose()? {
            Some(Format::Json) => Encoding::Json,
            Some(Format::Csv) => Encoding::Csv(Csv::for_reading(options)?),
            Some(Format::Text | Format::Bytes) => Encoding::Raw,
            Some(Format::Avro | Format::Protobuf | Format::JsonSchema) => Encoding::Framed,
            None => Encoding::Undeclared,
        };
        let may_be_framed = matches!(encoding, Encoding::Framed | Encoding::Undeclared);
        let registry = if may_be_framed { schemas.registry().cloned() } else { None };
        let envelopes = Some(Envelopes::default());
        Ok(Self { role, encoding, registry, schemas: Recent::default(), envelopes })
    }

    pub(super) fn keep_envelopes(&mut self) {
        self.envelopes = None;
    }

    /// Returns the registry, if the payloads can have registered schemas.
    pub(super) fn registry(&self) -> Option<&Registry> {
        self.registry.as_ref()
    }

    pub(super) fn is_csv(&self) -> bool {
        matches!(self.encoding, Encoding::Csv(_))
    }

    /// Returns whether the payloads can have fields with names.
    pub(super) fn has_names(&self) -> bool {
        !matches!(self.encoding, Encoding::Csv(_) | Encoding::Raw)
    }

    pub(super) fn is_framed(&self) -> bool {
        matches!(self.encoding, Encoding::Framed)
    }

    pub(super) fn is_declared(&self) -> bool {
        !matches!(self.encoding, Encoding::Undeclared)
    }

    pub(super) fn format(&self) -> streams::Format {
        Requests::format(self.registry.clone().map(Requests::Reading))
    }

    pub(super) fn parse<'a>(&'a mut self, bytes: &'a Bytes) -> Result<Payload<'a>> {
        let Self { role, encoding, registry, schemas, envelopes } = self;
        let has_magic_byte = matches!(bytes.first(), Some(0 | 1));
        match (&*encoding, registry.as_ref()) {
            (Encoding::Raw, _) => Ok(Payload::Raw),
            (Encoding::Csv(csv), _) => Ok(Payload::Csv(csv, csv.split(utf8(bytes)?)?)),
            (Encoding::Framed, Some(registry)) => parse_framed(bytes, registry, schemas),
            (Encoding::Undeclared, Some(registry)) if has_magic_byte => {
                parse_framed(bytes, registry, schemas)
            }
            (Encoding::Undeclared, _) if *role == Role::Key && !is_json(bytes) => Ok(Payload::Raw),
            _ if has_magic_byte => Err(framed_json()),
            _ => {
                let text = json_text(bytes)?;
                let opened = envelopes.as_mut().and_then(|envelopes| envelopes.open(text));
                let (text, schema) = opened.unwrap_or((text, None));
                Ok(Payload::Json(text, schema))
            }
        }
    }
}

fn parse_framed<'a>(
    bytes: &'a Bytes,
    registry: &Registry,
    schemas: &mut Recent<SchemaId, Arc<WriterSchema>>,
) -> Result<Payload<'a>> {
    // The role matters only for ids in headers, which a worker does not fetch.
    let (id, payload) = wire::split(Role::Value, &[], bytes).map_err(|_| {
        invalid_data("it does not begin with the id of a registered schema")
            .with_hint("declare the format that its producer uses")
    })?;
    let fetched = || Ok((id, registry.schema(id)?));
    let (_, writer) = schemas.get_or_insert(|other| *other == id, fetched)?;
    // Connect's decoder would round numbers, and drop the properties that the schema omits.
    if writer.format == Format::JsonSchema {
        let text = json_text(&bytes[bytes.len() - payload.len()..])?;
        return Ok(Payload::Json(text, writer.schema.as_ref().ok().cloned()));
    }
    let decoded = writer.decoder.decode(&payload);
    let decoded = decoded.map_err(|error| invalid_data(format_args!("schema {id}: {error}")))?;
    Ok(Payload::Connect(Cow::Owned(decoded.value), decoded.schema))
}

#[inline]
fn json_text(bytes: &[u8]) -> Result<&str> {
    let text = utf8(bytes)?;
    Ok(text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text).trim_ascii())
}

fn is_json(bytes: &[u8]) -> bool {
    json_text(bytes).and_then(json::validate).is_ok()
}

#[cold]
fn framed_json() -> Error {
    invalid_data("it is not JSON, and appears to begin with the id of a registered schema")
        .with_hint("set spec.schemaRegistry.url, and remove the format or declare the producer's")
}
