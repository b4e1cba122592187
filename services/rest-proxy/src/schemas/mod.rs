//! Per-caller schema cache. It is not shared, so the registry authorizes each caller.

mod registry;
mod schema;
mod threads;

use std::sync::Arc;
use std::time::Duration;

use connect_formats::cache::Cache;
use connect_formats::embedded::{self, JsonCodec};
use connect_formats::format::Definition;
use connect_formats::registry::{ANY_TYPE, Credentials, Registered, RegistryClient, RegistryError};
use connect_formats::wire::SchemaId;
use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use self::registry::Registry;
pub(crate) use self::schema::{Registration, Schema, Source, Wanted};
pub(crate) use self::threads::Threads;
use crate::embedded::Format;
use crate::error::{Code, Refusal};

const MAX_SCHEMAS: usize = 128;
/// Cache lifetime of a subject's latest version.
const LATEST_LIFETIME: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Schemas {
    registry: Arc<Registry>,
    caller: Option<Credentials>,
    pub(crate) threads: Threads,
    /// Grouped by topic.
    written: Mutex<Cache<Wanted, Arc<Schema>>>,
    read: Mutex<Cache<SchemaId, Arc<dyn JsonCodec>>>,
}

impl Schemas {
    pub(crate) fn new(
        registry: Arc<Registry>,
        caller: Option<Credentials>,
        threads: Threads,
    ) -> Schemas {
        let (written, read) = (Cache::new(MAX_SCHEMAS).into(), Cache::new(MAX_SCHEMAS).into());
        Schemas { registry, caller, threads, written, read }
    }

    pub(crate) async fn reader(&self, id: SchemaId) -> Result<Arc<dyn JsonCodec>, Refusal> {
        if let Some((_, codec)) = self.read.lock().get("", |known| *known == id) {
            return Ok(Arc::clone(codec));
        }
        let found = self.ask(ANY_TYPE, |client| async move { client.schema(id).await }).await?;
        let codec = self.compile(found).await?;
        self.read.lock().insert("", id, Arc::clone(&codec));
        Ok(codec)
    }

    /// A schema that is given as text is registered.
    pub(crate) async fn writer(
        &self,
        topic: &str,
        wanted: &Wanted,
    ) -> Result<Arc<Schema>, Refusal> {
        if let Some((_, schema)) = self.written.lock().get(topic, |known| known == wanted)
            && (wanted.source != Source::Latest || schema.found.elapsed() < LATEST_LIFETIME)
        {
            return Ok(Arc::clone(schema));
        }
        let schema_type = wanted.format.and_then(Format::schema_type).unwrap_or(ANY_TYPE);
        let find = |client| async move { self.find(&client, topic, wanted).await };
        let (id, subject, found) = self.ask(schema_type, find).await?;
        let unknown =
            || Code::InvalidSchema.with(format!("{} is not a known format", found.schema_type));
        let format = Format::of_schema_type(&found.schema_type).ok_or_else(unknown)?;
        let registration = Arc::new(Registration { id, subject, version: found.version });
        let codec = self.compile(found).await?;
        let schema = Arc::new(Schema { registration, format, codec, found: Instant::now() });
        self.written.lock().insert(topic, wanted.clone(), Arc::clone(&schema));
        Ok(schema)
    }

    async fn compile(&self, of: Registered) -> Result<Arc<dyn JsonCodec>, Refusal> {
        let codec = self.threads.run(move || embedded::codec(&of.schema_type, &of.definition));
        codec.await.map(Arc::from).map_err(|why| Code::InvalidSchema.with(why))
    }

    /// Retries with TLS on the same host and port if the registry requires it.
    async fn ask<T, F: Future<Output = Result<T, RegistryError>>>(
        &self,
        schema_type: &'static str,
        question: impl Fn(RegistryClient) -> F,
    ) -> Result<T, RegistryError> {
        let client = |with_tls| self.registry.client(schema_type, self.caller.as_ref(), with_tls);
        match question(client(false)?).await {
            Err(error) if error.asks_for_tls() => question(client(true)?).await,
            answer => answer,
        }
    }

    async fn find(
        &self,
        client: &RegistryClient,
        topic: &str,
        wanted: &Wanted,
    ) -> Result<(i32, Option<String>, Registered), RegistryError> {
        let subject = |format: Option<Format>, definition: Option<&Definition>| {
            let strategy = wanted.strategy.unwrap_or(self.registry.strategy(wanted.role));
            let named =
                || strategy.subject(topic, wanted.role, || format?.record_name(definition?));
            let why = "the subject cannot be named after a record here; give the subject itself";
            wanted.subject.clone().or_else(named).ok_or(RegistryError::Unusable(why.to_owned()))
        };
        let id = match &wanted.source {
            Source::Id(id) => *id,
            Source::Text(text) => {
                let subject = subject(wanted.format, Some(&Definition::new(text)))?;
                match self.registry.registers {
                    true => client.register(&subject, text, self.registry.normalizes).await?,
                    false => client.look_up(&subject, text, self.registry.normalizes).await?,
                }
            }
            Source::Version(_) | Source::Latest => {
                let version =
                    if let Source::Version(number) = wanted.source { Some(number) } else { None };
                let subject = subject(None, None)?;
                let (id, found) = client.of_subject(&subject, version).await?;
                return Ok((id, Some(subject), found));
            }
        };
        let mut found = client.schema(SchemaId::Id(id)).await?;
        let subject =
            subject(Format::of_schema_type(&found.schema_type), Some(&found.definition)).ok();
        found.version = match &subject {
            Some(subject) => client.version(subject, &found).await?,
            None => None,
        };
        Ok((id, subject, found))
    }
}
