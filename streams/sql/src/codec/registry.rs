//! Fetches and registers schemas. Only the futures of [`Codec::fetch`] wait for the registry.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use connect_api::{Role, Schema};
use connect_formats::avro::Avro;
use connect_formats::format::{Decoder, Format as Language, FormatError as SchemaError};
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;
use connect_formats::registry::{ANY_TYPE, Registered, RegistryClient, RegistryError};
use connect_formats::wire::{self, SchemaId};
use sql::relation::Format;
use sql_types::{Error, Result, SqlState};
use streams::{Codec, Fetch, FormatError, Purpose, Serde, Value};
use streams_formats::{SchemaCache, SchemaRegistry};

use super::invalid_data;

/// Where an app's schemas are.
#[derive(Clone, Debug, Default)]
pub enum Schemas {
    /// The app has no registry.
    #[default]
    None,
    Registry(Registry),
    /// The app's tests give and expect JSON in place of the formats that need a registry.
    Test,
}

impl Schemas {
    /// Returns the format that is used in place of a declared one.
    pub(super) fn resolve(&self, format: Format) -> Result<Format> {
        match self {
            _ if language(format).is_none() => Ok(format),
            Self::Registry(_) => Ok(format),
            Self::Test => Ok(Format::Json),
            Self::None => {
                let message = "the formats 'avro', 'protobuf' and 'json_schema' need a registry";
                let error = Error::new(SqlState::InvalidObjectDefinition, message);
                Err(error.with_hint("set spec.schemaRegistry.url"))
            }
        }
    }

    pub(super) fn registry(&self) -> Option<&Registry> {
        match self {
            Self::Registry(registry) => Some(registry),
            Self::None | Self::Test => None,
        }
    }
}

/// Returns the schema language of a format. Its settings keep nulls and full names.
pub(super) fn language(format: Format) -> Option<Box<dyn Language>> {
    Some(match format {
        Format::Avro => Box::new(Avro { enhanced: true, keep_nulls: true, ..Avro::default() }),
        Format::Protobuf => Box::new(Protobuf {
            full_names: true,
            keep_nulls: true,
            wrappers: true,
            ..Protobuf::default()
        }),
        Format::JsonSchema => Box::new(JsonSchema {
            numeric_decimals: true,
            optional_unless_required: true,
            keep_nulls: true,
            ..JsonSchema::default()
        }),
        Format::Json | Format::Csv | Format::Text | Format::Bytes => return None,
    })
}

/// A schema from the registry, ready for decoding.
#[derive(Debug)]
pub(super) struct WriterSchema {
    pub(super) format: Format,
    pub(super) decoder: Box<dyn Decoder>,
    /// An error if the schema is recursive. Its records can nevertheless be read.
    pub(super) schema: Result<Schema, SchemaError>,
}

impl WriterSchema {
    pub(super) fn new(registered: &Registered) -> Result<Self, SchemaError> {
        for format in [Format::Avro, Format::Protobuf, Format::JsonSchema] {
            if let Some(language) = language(format)
                && language.schema_type() == registered.schema_type
            {
                let decoder = language.lossless_decoder(&registered.definition)?;
                return Ok(Self { format, schema: decoder.schema(), decoder });
            }
        }
        Err(SchemaError::Schema(format!("the schema type {} is unknown", registered.schema_type)))
    }
}

/// A schema registry, and the schemas that have been fetched from it. Clones share them.
#[derive(Clone, Debug)]
pub struct Registry(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    registry: SchemaRegistry,
    client: RegistryClient,
    schemas: SchemaCache<Result<Arc<WriterSchema>>>,
}

impl Registry {
    /// Creates a client for the comma-separated URLs of the instances, without contacting them.
    ///
    /// # Errors
    ///
    /// If a URL is invalid. The error never contains its credentials.
    pub fn new(urls: &str) -> Result<Self> {
        let registry = SchemaRegistry::new(urls).map_err(invalid_registry)?;
        let client = registry.client(ANY_TYPE).map_err(invalid_registry)?;
        let schemas = registry.cache();
        Ok(Self(Arc::new(Shared { registry, client, schemas })))
    }

    pub(super) fn client(&self) -> &RegistryClient {
        &self.0.client
    }

    /// Returns a schema that the worker has fetched.
    pub(super) fn schema(&self, id: SchemaId) -> Result<Arc<WriterSchema>> {
        let unfetched = || Error::internal(format_args!("schema {id} has not been fetched"));
        self.0.schemas.get(id).ok_or_else(unfetched)?
    }

    fn fetch_schema(&self, id: SchemaId) -> Option<Fetch<'_>> {
        self.0.schemas.fetch(&self.0.client, id, move |response| {
            let unusable = |reason: String| invalid_data(format_args!("schema {id}: {reason}"));
            let registered = response.map_err(|error| unusable(error.to_string()))?;
            WriterSchema::new(&registered).map(Arc::new).map_err(|it| unusable(it.to_string()))
        })
    }
}

/// The schema of a sink's keys or values, which the worker registers before the sink writes.
#[derive(Debug)]
pub(super) struct Subject {
    client: RegistryClient,
    name: String,
    schema: String,
    id: OnceLock<i32>,
}

impl Subject {
    pub(super) fn new(
        registry: &Registry,
        language: &dyn Language,
        name: String,
        schema: String,
    ) -> Result<Self> {
        let client =
            registry.0.registry.client(language.schema_type()).map_err(invalid_registry)?;
        Ok(Self { client, name, schema, id: OnceLock::new() })
    }

    /// Returns the bytes that precede each payload.
    pub(super) fn prefix(&self) -> Result<[u8; 5]> {
        let unregistered = || Error::internal(format_args!("\"{}\" is not registered", self.name));
        self.id.get().copied().map(wire::prefix).ok_or_else(unregistered)
    }

    async fn register(&self) -> Result<(), String> {
        let id = self.client.register(&self.name, &self.schema, false).await.map_err(|error| {
            format!("cannot register the schema of the subject \"{}\": {error}", self.name)
        })?;
        self.id.get_or_init(|| id);
        Ok(())
    }
}

/// The registry requests that a key or a value needs. As a codec, it passes bytes through.
#[derive(Debug)]
pub(super) enum Requests {
    Reading(Registry),
    Writing(Arc<Subject>),
}

impl Requests {
    pub(super) fn format(requests: Option<Self>) -> streams::Format {
        requests.map_or_else(|| Serde::Bytes.into(), streams::Format::new)
    }
}

impl Codec for Requests {
    fn name(&self) -> String {
        "registry".to_owned()
    }

    fn type_of(&self) -> streams::Type {
        Serde::Bytes.type_of()
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        Ok(Value::Bytes(bytes.clone()))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        Ok(Serde::Bytes.write(value)?.unwrap_or_default())
    }

    fn uses_registry(&self) -> bool {
        true
    }

    fn fetch(&self, purpose: Purpose<'_>) -> Option<Fetch<'_>> {
        match (self, purpose) {
            (Self::Reading(registry), Purpose::Reading(bytes)) => {
                let (id, _) = wire::split(Role::Value, &[], bytes).ok()?;
                registry.fetch_schema(id)
            }
            (Self::Writing(subject), Purpose::Writing) if subject.id.get().is_none() => {
                Some(Box::pin(subject.register()))
            }
            _ => None,
        }
    }

    fn subject(&self) -> Option<(&str, Option<&str>)> {
        match self {
            Self::Reading(_) => None,
            Self::Writing(subject) => Some((subject.name.as_str(), Some(subject.schema.as_str()))),
        }
    }
}

fn invalid_registry(error: RegistryError) -> Error {
    Error::new(SqlState::InvalidParameterValue, format!("invalid schema registry: {error}"))
}
