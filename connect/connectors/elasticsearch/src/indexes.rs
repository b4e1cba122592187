//! The index or data stream of each topic, created and mapped before its first document.

use std::collections::HashMap;

use connect_api::{Schema, SinkRecord, Type};
use protocol::Str;
use reqwest::Method;
use serde_json::Value as Json;

use crate::bulk::Answer;
use crate::http::{RequestError, Servers};
use crate::settings::{Id, NameError, Naming, Settings};
use crate::{mapping, template};

/// A transformation can generate unboundedly many topic names.
const MAX_REMEMBERED: usize = 10_000;

#[derive(Debug)]
pub(crate) struct Index {
    pub(crate) name: String,
    pub(crate) id: Id,
    pub(crate) uses_schema: bool,
    exists: bool,
    is_mapped: bool,
}

impl Index {
    /// Fails if the topic maps to no valid index.
    pub(crate) fn of(settings: &Settings, topic: &str) -> Result<Index, NameError> {
        let (id, uses_schema) = (settings.writing.id(topic), settings.writing.uses_schema(topic));
        Ok(Index {
            name: settings.naming.name(topic)?,
            id,
            uses_schema,
            exists: false,
            is_mapped: !uses_schema,
        })
    }
}

/// By topic.
#[derive(Debug, Default)]
pub(crate) struct Indexes(HashMap<Str, Result<Index, NameError>>);

pub(crate) fn same_topic(one: &SinkRecord, other: &SinkRecord) -> bool {
    one.record.topic == other.record.topic
}

impl Indexes {
    pub(crate) fn get(
        &mut self,
        settings: &Settings,
        topic: &Str,
    ) -> &mut Result<Index, NameError> {
        if self.0.len() >= MAX_REMEMBERED {
            self.0.clear();
        }
        // A copy, because the name may be a part of a whole record.
        self.0.entry(Str::copy(topic)).or_insert_with(|| Index::of(settings, topic))
    }

    /// Prepares the indexes of these records. All errors are retriable.
    pub(crate) async fn prepare(
        &mut self,
        settings: &Settings,
        servers: &Servers,
        records: &[SinkRecord],
    ) -> Result<(), RequestError> {
        for records in records.chunk_by(same_topic) {
            let mut documents = records
                .iter()
                .map(|record| &record.record)
                .filter(|record| !record.value.value.is_null());
            // A deletion needs no index, but would auto-create one that the user should create.
            let is_listed = matches!(settings.naming, Naming::Listed { .. });
            if !is_listed && documents.clone().next().is_none() {
                continue;
            }
            let Ok(index) = self.get(settings, &records[0].record.topic) else { continue };
            let name = &index.name;
            if !index.exists {
                let created = create(settings, servers, name).await;
                created.map_err(|error| RequestError::CreateIndex {
                    name: name.clone(),
                    error: error.into(),
                })?;
                index.exists = true;
            }
            if !index.is_mapped
                && let Some(schema) = documents.find_map(|record| {
                    record.value.schema.as_ref().filter(|schema| schema.type_() == Type::Struct)
                })
            {
                let mapped = map(servers, name, schema, settings.writing.compact_maps).await;
                // It may have been deleted meanwhile.
                index.exists = mapped.is_ok();
                mapped.map_err(|error| RequestError::PutMapping {
                    name: name.clone(),
                    error: error.into(),
                })?;
                index.is_mapped = true;
            }
        }
        Ok(())
    }
}

pub(crate) fn succeeded(answer: Answer) -> Result<Answer, RequestError> {
    if answer.status == 200 { Ok(answer) } else { Err(RequestError::Status(answer)) }
}

async fn exists(servers: &Servers, name: &str) -> Result<bool, RequestError> {
    match servers.ask(Method::HEAD, &[name], None).await? {
        Answer { status: 404, .. } => Ok(false),
        answer => succeeded(answer).map(|_| true),
    }
}

/// Fails unless there is an index, an alias or a data stream of this name.
pub(crate) async fn require(servers: &Servers, name: &str) -> Result<(), RequestError> {
    match exists(servers, name).await? {
        true => Ok(()),
        false => Err(RequestError::NotFound { name: name.to_owned() }),
    }
}

async fn create(settings: &Settings, servers: &Servers, name: &str) -> Result<(), RequestError> {
    if let Naming::Listed { .. } = settings.naming {
        return require(servers, name).await;
    }
    if exists(servers, name).await? {
        return Ok(());
    }
    if let Some(template) = settings.stream.as_ref().and_then(|stream| stream.template.as_ref()) {
        template::prepare(servers, template, name).await?;
    }
    let path: &[&str] = if settings.stream.is_some() { &["_data_stream", name] } else { &[name] };
    let answer = servers.ask(Method::PUT, path, None).await?;
    // Another task created it first.
    if answer.cause().is_some_and(|cause| cause.type_ == "resource_already_exists_exception") {
        return Ok(());
    }
    succeeded(answer).map(drop)
}

/// Existing mappings are left unchanged.
async fn map(
    servers: &Servers,
    name: &str,
    schema: &Schema,
    compact_maps: bool,
) -> Result<(), RequestError> {
    let path = [name, "_mapping"];
    let answer = succeeded(servers.ask(Method::GET, &path, None).await?)?;
    let indexes: HashMap<String, Json> =
        serde_json::from_slice(&answer.body).map_err(|_| RequestError::NotMapping)?;
    if indexes
        .values()
        .any(|index| index["mappings"].as_object().is_some_and(|mapping| !mapping.is_empty()))
    {
        return Ok(());
    }
    let answer = servers.ask(Method::PUT, &path, Some(&mapping::of(schema, compact_maps))).await?;
    if answer.status == 400 && answer.cause().is_some() {
        // One record's schema must not stop the task.
        tracing::warn!(index = name, %answer, "cannot create a mapping from the schema; the server derives one from the documents");
        return Ok(());
    }
    succeeded(answer).map(drop)
}
