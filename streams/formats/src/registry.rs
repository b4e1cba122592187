//! Factory for registry-backed formats.

use connect_formats::format::Definition;
use connect_formats::registry::{
    DEFAULT_CACHE_SIZE, Endpoint, Patience, RegistryClient, RegistryError, SchemaCache, TrustStore,
};
use streams::Format;

use crate::Language;
use crate::codec::{RegistryCodec, Subject};
use crate::logical::Form;
use crate::writer::SchemaWriter;

/// Creates formats backed by one schema registry, which is not contacted until a worker runs.
///
/// ```
/// use streams::{Serde, StreamsBuilder, Value};
/// use streams_formats::{Language, SchemaRegistry};
///
/// let registry = SchemaRegistry::new("http://localhost:8081")?;
/// let builder = StreamsBuilder::new();
/// builder
///     .stream_with::<String, Value>("orders", Serde::String.into(), registry.reader(Language::Avro)?)
///     .to_with("copies", Serde::String.into(), registry.writer(Language::Protobuf, "copies-value", None)?);
/// # Ok::<(), streams_formats::RegistryError>(())
/// ```
#[derive(Clone, Debug)]
pub struct SchemaRegistry {
    endpoints: Vec<Endpoint>,
    cache_size: usize,
    form: Form,
}

impl SchemaRegistry {
    /// Creates a factory from comma-separated instance URLs. Credentials in a URL never appear in
    /// errors.
    pub fn new(urls: &str) -> Result<SchemaRegistry, RegistryError> {
        let endpoints = Endpoint::parse_list(urls)?;
        Ok(SchemaRegistry { endpoints, cache_size: DEFAULT_CACHE_SIZE, form: Form::Raw })
    }

    /// Sets the number of schemas that each reader caches. Default: 1,000.
    #[must_use]
    pub fn with_cache_size(self, cache_size: usize) -> SchemaRegistry {
        SchemaRegistry { cache_size, ..self }
    }

    pub(crate) fn with_form(self, form: Form) -> SchemaRegistry {
        SchemaRegistry { form, ..self }
    }

    /// Returns a format for a source or table, which decodes each record with its writer schema.
    pub fn reader(&self, language: Language) -> Result<Format, RegistryError> {
        self.format(language, None)
    }

    /// Returns a format for a sink, which registers `schema` under `subject`. Without a schema, it
    /// uses the subject's latest version when the first worker starts. Sinks that share a subject
    /// must use the same `schema`, or the topology's workers fail.
    pub fn writer(
        &self,
        language: Language,
        subject: &str,
        schema: Option<&str>,
    ) -> Result<Format, RegistryError> {
        let schema = schema.map(Definition::new);
        if let Some(schema) = &schema {
            SchemaWriter::new(language, schema)
                .map_err(|error| RegistryError::Unusable(error.to_string()))?;
        }
        self.format(language, Some(Subject { name: subject.to_owned(), schema }))
    }

    fn format(
        &self,
        language: Language,
        subject: Option<Subject>,
    ) -> Result<Format, RegistryError> {
        let client = RegistryClient::new(
            self.endpoints.clone(),
            TrustStore::default(),
            Patience::ONE_ATTEMPT,
            language.format().schema_type(),
        )?;
        let cache = SchemaCache::new(self.cache_size);
        Ok(Format::new(RegistryCodec::new(language, self.form, client, subject, cache)))
    }
}
