//! Removes the framing of a key or a value.

use std::borrow::Cow;
use std::sync::Arc;

use connect_api::{Role, Schema, Value};
use connect_formats::wire::{self, SchemaId};
use sql::relation::Format;
use sql_types::{Error, Result};

use crate::csv::Csv;
use crate::json::{self, Envelopes};
use crate::options::Options;
use crate::recent::Recent;
use crate::registry::{Registry, Request, Schemas, WriterSchema};
use crate::scalar::utf8;
use crate::{Fetch, Slice, invalid_data};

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
    /// The last schema that was found in the registry's cache.
    fetched: Option<SchemaId>,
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
        Ok(Self { role, encoding, registry, schemas: Recent::default(), fetched: None, envelopes })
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

    pub(super) fn request(&self) -> Option<Request> {
        self.registry.clone().map(Request::Reading)
    }

    /// Returns the request for the schema of a payload. Most have the schema of the previous one.
    #[inline]
    pub(super) fn fetch(&mut self, bytes: Option<Slice<'_>>) -> Option<Fetch<'_>> {
        let registry = self.registry.as_ref()?;
        let (id, _) = wire::read_id(&bytes?).ok()?;
        if self.fetched == Some(id) {
            return None;
        }
        let fetch = registry.fetch_schema(id);
        // A rejected id can be assigned later.
        if fetch.is_none() && registry.schema(id).is_ok() {
            self.fetched = Some(id);
        }
        fetch
    }

    #[inline]
    pub(super) fn parse<'a>(&'a mut self, slice: Slice<'a>) -> Result<Payload<'a>> {
        let Self { role, encoding, registry, schemas, envelopes, .. } = self;
        let bytes = slice.as_bytes();
        let has_magic_byte = matches!(bytes.first(), Some(0 | 1));
        match (&*encoding, registry.as_ref()) {
            (Encoding::Raw, _) => Ok(Payload::Raw),
            (Encoding::Csv(csv), _) => Ok(Payload::Csv(csv, csv.split(utf8(bytes)?)?)),
            (Encoding::Framed, Some(registry)) => parse_framed(slice, registry, schemas),
            (Encoding::Undeclared, Some(registry)) if has_magic_byte => {
                parse_framed(slice, registry, schemas)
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
    bytes: Slice<'a>,
    registry: &Registry,
    schemas: &mut Recent<SchemaId, Arc<WriterSchema>>,
) -> Result<Payload<'a>> {
    let (id, start) = wire::read_id(&bytes).map_err(|_| {
        invalid_data("it does not begin with the id of a registered schema")
            .with_hint("declare the format that its producer uses")
    })?;
    let fetched = || Ok((id, registry.schema(id)?));
    let (_, writer) = schemas.get_or_insert(|other| *other == id, fetched)?;
    // Connect's decoder would round numbers, and drop the properties that the schema omits.
    if writer.format == Format::JsonSchema {
        let text = json_text(&bytes.as_bytes()[start..])?;
        return Ok(Payload::Json(text, writer.schema.as_ref().ok().cloned()));
    }
    let decoded = writer.decoder.decode(&bytes.share_from(start));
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
        .with_hint(
            "set the registry's URL (in an app, spec.schemaRegistry.url), and remove the format or \
             declare the producer's",
        )
}
