//! Writes records to a topic or a partition. If one of them cannot be encoded, none is written.

use std::sync::Arc;

use axum::body::Body;
use axum::http::header;
use client::ProducerRecord;
use connect_api::Role;
use protocol::Str;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::outcomes::response;
use crate::embedded::{Encoder, Format};
use crate::error::{Code, RestError};
use crate::http::{AtMost, BufferedBody, HandlerResult, Lenient, RequestContext, parse};
use crate::produce::{self, Sent};
use crate::schemas::{Schema, SchemaSelector, Source};

const MAX_RECORDS: usize = 100_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request<'a> {
    #[serde(borrow)]
    records: AtMost<Record<'a>, MAX_RECORDS>,
    key_schema: Option<String>,
    key_schema_id: Option<Lenient<i32>>,
    value_schema: Option<String>,
    value_schema_id: Option<Lenient<i32>>,
}

/// A misspelt `value` must not write a tombstone.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Record<'a> {
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    partition: Option<Lenient<i32>>,
}

pub(super) async fn produce(cx: RequestContext, body: Body) -> HandlerResult {
    let expected = "the Content-Type must be application/vnd.kafka.FORMAT.v2+json, with binary, json, avro, jsonschema or protobuf";
    let format = Format::from_media_type(cx.header(header::CONTENT_TYPE));
    let body = BufferedBody::new(&cx.app, body, cx.app.settings.request_bytes).await?;
    let format = format.ok_or_else(|| Code::UnsupportedMediaType.with(expected))?;
    let request: Request<'_> = parse(&body.bytes)?;
    if request.records.0.is_empty() {
        return Err(Code::Unprocessable.with("records may not be empty"));
    }
    let path_partition = cx.number("partition")?;
    let partition = |record: &Record<'_>| record.partition.map(|it| it.0).or(path_partition);
    let topic = topic(&cx, request.records.0.iter().filter_map(partition).collect()).await?;
    let key_schema = schema(&cx, &request, format, Role::Key).await?;
    let value_schema = schema(&cx, &request, format, Role::Value).await?;
    let mut encoder = Encoder::new(&body.bytes, &cx);
    let mut records = Vec::with_capacity(request.records.0.len());
    for (at, record) in request.records.0.iter().enumerate() {
        let locate = |name| move |error: RestError| error.at(format!("records[{at}].{name}"));
        records.push(ProducerRecord {
            topic: topic.clone(),
            partition: partition(record),
            key: encoder
                .encode(format, key_schema.as_deref(), record.key)
                .await
                .map_err(locate("key"))?,
            value: encoder
                .encode(format, value_schema.as_deref(), record.value)
                .await
                .map_err(locate("value"))?,
            ..ProducerRecord::default()
        });
    }
    let outcomes = Sent::new(&cx.session, &records).await.outcomes(&cx.app.metrics).await;
    response(
        &outcomes,
        [key_schema, value_schema].map(|schema| schema.map(|it| it.registration.id)),
    )
}

/// The topic's name, if it has these partitions.
async fn topic(cx: &RequestContext, partitions: Vec<i32>) -> Result<Str, RestError> {
    let name = Str::copy(cx.name("topic"));
    let topic = produce::topic(&cx.session, &name, partitions.iter().copied().max()).await;
    let count =
        topic.map_err(|error| error.map_code(Code::NoResource, Code::NoTopic))?.partitions.len();
    match partitions.iter().find(|it| !(0..count as i64).contains(&(**it).into())) {
        Some(missing) => {
            Err(Code::NoPartition.with(format!("the topic has no partition {missing}")))
        }
        None => Ok(name),
    }
}

async fn schema(
    cx: &RequestContext,
    request: &Request<'_>,
    format: Format,
    role: Role,
) -> Result<Option<Arc<Schema>>, RestError> {
    let (name, missing, id, text) = match role {
        Role::Key => ("key", Code::NoKeySchema, request.key_schema_id, &request.key_schema),
        Role::Value => {
            ("value", Code::NoValueSchema, request.value_schema_id, &request.value_schema)
        }
    };
    let has_data = |it: &Record<'_>| if role == Role::Key { it.key } else { it.value }.is_some();
    let source = match (id, text) {
        _ if format.schema_type().is_none() => return Ok(None),
        (Some(Lenient(id)), _) => Source::Id(id),
        (None, Some(text)) => Source::Text(text.clone()),
        (None, None) if !request.records.0.iter().any(has_data) => return Ok(None),
        (None, None) => {
            return Err(
                missing.with(format!("the request needs {name}_schema or {name}_schema_id"))
            );
        }
    };
    let selector =
        SchemaSelector { role, format: Some(format), subject: None, strategy: None, source };
    let found = cx.session.schemas.writer(cx.name("topic"), &selector).await;
    found.map(Some).map_err(|error| error.at(format!("{name}_schema")))
}
