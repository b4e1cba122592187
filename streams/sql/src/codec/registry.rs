//! Fetches and registers schemas. Only the futures of [`Codec::fetch`] wait for the registry.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use connect_api::{Role, Schema};
use connect_formats::avro::Avro;
use connect_formats::cache::Cache;
use connect_formats::format::{Decoder, Format as Language, FormatError as SchemaError};
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;
use connect_formats::registry::{
    ANY_TYPE, Endpoint, Patience, Registered, RegistryClient, RegistryError, TrustStore,
};
use connect_formats::wire::{self, SchemaId};
use parking_lot::Mutex;
use sql::relation::Format;
use sql_types::{Error, Result, SqlState};
use streams::{Codec, Fetch, FormatError, Purpose, Serde, Value};

use super::invalid_data;

/// One attempt per instance. The worker reports the failure and retries.
const TIMEOUTS: Patience = Patience {
    connect_timeout: Duration::from_secs(5),
    read_timeout: Duration::from_secs(25),
    retries: 0,
    wait: Duration::ZERO,
    max_wait: Duration::ZERO,
};
/// An unknown id may be assigned later.
const REJECTION_TTL: Duration = Duration::from_secs(1);
const MAX_CACHED_SCHEMAS: usize = 1_000;
/// Ids are unique in a registry, so the cache has one group.
const GROUP: &str = "";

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

#[derive(Clone, Debug)]
struct Cached {
    schema: Result<Arc<WriterSchema>>,
    expires: Option<Instant>,
}

/// A schema registry, and the schemas that have been fetched from it. Clones share them.
#[derive(Clone, Debug)]
pub struct Registry(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    endpoints: Vec<Endpoint>,
    client: RegistryClient,
    schemas: Mutex<Cache<SchemaId, Cached>>,
}

impl Registry {
    /// Creates a client for the comma-separated URLs of the instances, without contacting them.
    ///
    /// # Errors
    ///
    /// If a URL is invalid. The error never contains its credentials.
    pub fn new(urls: &str) -> Result<Self> {
        let urls = urls.split(',').map(str::trim).filter(|url| !url.is_empty());
        let endpoints: Result<Vec<_>, _> = urls.map(Endpoint::parse).collect();
        let endpoints = endpoints.map_err(invalid_registry)?;
        let client = client(&endpoints, ANY_TYPE)?;
        let schemas = Mutex::new(Cache::new(MAX_CACHED_SCHEMAS));
        Ok(Self(Arc::new(Shared { endpoints, client, schemas })))
    }

    pub(super) fn client(&self) -> &RegistryClient {
        &self.0.client
    }

    /// Returns a schema that the worker has fetched.
    pub(super) fn schema(&self, id: SchemaId) -> Result<Arc<WriterSchema>> {
        match self.cached(id) {
            Some(cached) => cached.schema,
            None => Err(Error::internal(format_args!("schema {id} has not been fetched"))),
        }
    }

    fn cached(&self, id: SchemaId) -> Option<Cached> {
        self.0.schemas.lock().get(GROUP, |other| *other == id).map(|(_, cached)| cached.clone())
    }

    async fn fetch_schema(&self, id: SchemaId) -> Result<(), String> {
        let unusable = |reason: String| invalid_data(format_args!("schema {id}: {reason}"));
        let cached = match self.0.client.schema(id).await {
            Ok(registered) => {
                let schema = WriterSchema::new(&registered).map(Arc::new);
                Cached {
                    schema: schema.map_err(|error| unusable(error.to_string())),
                    expires: None,
                }
            }
            Err(error) if error.is_retriable() => return Err(error.to_string()),
            Err(error) => Cached {
                schema: Err(unusable(error.to_string())),
                expires: Some(Instant::now() + REJECTION_TTL),
            },
        };
        self.0.schemas.lock().insert(GROUP, id, cached);
        Ok(())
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
        let client = client(&registry.0.endpoints, language.schema_type())?;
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
                let is_valid = |cached: Cached| cached.expires.is_none_or(|at| Instant::now() < at);
                if registry.cached(id).is_some_and(is_valid) {
                    return None;
                }
                Some(Box::pin(registry.fetch_schema(id)))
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

fn client(endpoints: &[Endpoint], schema_type: &'static str) -> Result<RegistryClient> {
    RegistryClient::new(endpoints.to_vec(), TrustStore::default(), TIMEOUTS, schema_type)
        .map_err(invalid_registry)
}

fn invalid_registry(error: RegistryError) -> Error {
    Error::new(SqlState::InvalidParameterValue, format!("invalid schema registry: {error}"))
}
