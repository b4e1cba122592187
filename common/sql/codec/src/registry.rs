//! Fetches and registers schemas. Only the futures of a [`Request`] wait for the registry.

use std::sync::{Arc, OnceLock};

use connect_api::Schema;
use connect_formats::avro::Avro;
use connect_formats::format::{Decoder, Format as Language, FormatError as SchemaError};
use connect_formats::json::JsonSchema;
use connect_formats::protobuf::Protobuf;
use connect_formats::registry::{
    ANY_TYPE, Credentials, DEFAULT_CACHE_SIZE, Endpoint, Fetch, Patience, Registered,
    RegistryClient, RegistryError, SchemaCache, TrustStore,
};
use connect_formats::wire::{self, SchemaId};
use sql::Relation;
use sql::relation::Format;
use sql_types::{Error, Result, SqlState};

use super::{catalog, invalid_data};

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
                Err(error.with_hint("set the registry's URL (in an app, spec.schemaRegistry.url)"))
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
    endpoints: Vec<Endpoint>,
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
        let endpoints = Endpoint::parse_list(urls).map_err(invalid_registry)?;
        Ok(Self::with_client(client(endpoints.clone(), ANY_TYPE)?, endpoints))
    }

    /// Like [`Registry::new`], for one user's queries.
    ///
    /// `http` has the trusted authorities, and must not follow redirects. `authorization` is the
    /// value of the HTTP header, and replaces the credentials in the URLs.
    pub fn with_authorization(
        urls: &str,
        http: reqwest::Client,
        authorization: Option<&str>,
    ) -> Result<Self> {
        let mut endpoints = Endpoint::parse_list(urls).map_err(invalid_registry)?;
        if let Some(credentials) = authorization.map(Credentials::of_header) {
            let authorize = |endpoint: Endpoint| endpoint.with_credentials(credentials.clone());
            endpoints = endpoints.into_iter().map(authorize).collect();
        }
        let client =
            RegistryClient::with_http_client(endpoints.clone(), http, Patience::ONE_ATTEMPT);
        Ok(Self::with_client(client.map_err(invalid_registry)?, endpoints))
    }

    fn with_client(client: RegistryClient, endpoints: Vec<Endpoint>) -> Self {
        let schemas = SchemaCache::new(DEFAULT_CACHE_SIZE);
        Self(Arc::new(Shared { endpoints, client, schemas }))
    }

    /// Describes a topic by the latest schemas of its subjects, if it has any.
    ///
    /// # Errors
    ///
    /// If the registry is unavailable or denies access, or a schema has no column types.
    pub async fn relation(&self, topic: &str) -> Result<Option<Relation>> {
        catalog::fetch_for_query(self, topic)
            .await
            .map_err(|error| catalog::lookup_error(topic, &error))
    }

    pub(super) fn client(&self) -> &RegistryClient {
        &self.0.client
    }

    /// Returns a schema that has been fetched.
    pub(super) fn schema(&self, id: SchemaId) -> Result<Arc<WriterSchema>> {
        let unfetched = || Error::internal(format_args!("schema {id} has not been fetched"));
        self.0.schemas.get(id).ok_or_else(unfetched)?
    }

    pub(super) fn fetch_schema(&self, id: SchemaId) -> Option<Fetch<'_>> {
        self.0.schemas.fetch(&self.0.client, id, move |response| {
            let unusable = |reason: String| invalid_data(format_args!("schema {id}: {reason}"));
            let registered = response.map_err(|error| unusable(error.to_string()))?;
            WriterSchema::new(&registered).map(Arc::new).map_err(|it| unusable(it.to_string()))
        })
    }
}

/// The schema of a sink's keys or values, which the worker registers before the sink writes.
#[derive(Debug)]
pub struct Subject {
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
        let endpoints = registry.0.endpoints.clone();
        let client = client(endpoints, language.schema_type())?;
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

/// The registry requests that must precede the decoding or encoding of a topic's records.
#[derive(Debug)]
pub struct Requests {
    pub key: Option<Request>,
    pub value: Option<Request>,
}

/// The registry request for keys or for values.
#[derive(Debug)]
pub enum Request {
    Reading(Registry),
    Writing(Arc<Subject>),
}

impl Request {
    /// Returns the request for the schema of a key or a value, unless it has been fetched.
    pub fn fetch(&self, bytes: &[u8]) -> Option<Fetch<'_>> {
        let Self::Reading(registry) = self else { return None };
        let (id, _) = wire::read_id(bytes).ok()?;
        registry.fetch_schema(id)
    }

    /// Returns the request that registers a sink's schema, unless it has an id.
    pub fn register(&self) -> Option<Fetch<'_>> {
        match self {
            Self::Writing(subject) if subject.id.get().is_none() => {
                Some(Box::pin(subject.register()))
            }
            Self::Writing(_) | Self::Reading(_) => None,
        }
    }

    /// Returns the subject and the schema that a sink registers.
    pub fn subject(&self) -> Option<(&str, &str)> {
        match self {
            Self::Reading(_) => None,
            Self::Writing(subject) => Some((&subject.name, &subject.schema)),
        }
    }
}

fn client(endpoints: Vec<Endpoint>, schema_type: &'static str) -> Result<RegistryClient> {
    RegistryClient::new(endpoints, TrustStore::default(), Patience::ONE_ATTEMPT, schema_type)
        .map_err(invalid_registry)
}

fn invalid_registry(error: RegistryError) -> Error {
    Error::new(SqlState::InvalidParameterValue, format!("invalid schema registry: {error}"))
}
