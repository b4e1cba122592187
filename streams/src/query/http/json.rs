//! JSON responses and errors.

use crate::query::lookup::{Blob, kind_name};
use crate::query::{Answer, AnswerRow, InputPosition, MAX_BYTES, QueryError};
use crate::topology::Queryable;
use crate::{Map, Value, json};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER};
use axum::response::{IntoResponse, Response};
use protocol::Str;
use std::sync::Arc;

/// A full page and the largest row, with every character escaped.
const MAX_JSON_BYTES: usize = 20 * MAX_BYTES;

fn fields<const N: usize>(fields: [(&'static str, Value); N]) -> Map {
    let present = fields.into_iter().filter(|(_, value)| !value.is_null());
    present.map(|(name, value)| (Str::from_static(name), value)).collect()
}

/// Builds an object, omitting null fields.
fn object<const N: usize>(all: [(&'static str, Value); N]) -> Value {
    Value::Map(Arc::new(fields(all)))
}

fn int(number: Option<impl Into<i64>>) -> Value {
    number.map_or(Value::Null, |number| Value::Int(number.into()))
}

/// Converts values that JSON cannot represent to strings.
fn printable(value: &Value) -> Value {
    match value {
        Value::Bytes(bytes) => Value::from(Blob(bytes.clone()).to_string()),
        Value::Double(number) if !number.is_finite() => Value::from(number.to_string()),
        Value::List(elements) => Value::list(elements.iter().map(printable).collect()),
        Value::Map(map) => {
            Value::Map(Arc::new(map.iter().map(|(k, v)| (k.clone(), printable(v))).collect()))
        }
        other => other.clone(),
    }
}

fn row(row: &AnswerRow<Value, Value>) -> Map {
    let mut all = fields([
        ("key", printable(&row.key)),
        ("window", row.window.map_or(Value::Null, |window| window.bounds())),
        ("timestamp", int(row.timestamp_ms)),
        ("partition", int(row.partition)),
    ]);
    all.insert(Str::from_static("value"), printable(&row.value));
    all
}

fn positions(positions: &[InputPosition]) -> Value {
    let position = |input: &InputPosition| {
        object([
            ("topic", Value::text(&input.topic)),
            ("partition", Value::Int(input.partition.into())),
            ("offset", Value::Int(input.offset)),
        ])
    };
    Value::list(positions.iter().map(position).collect())
}

fn respond(status: StatusCode, body: &Value) -> Response {
    match json::write(body, MAX_JSON_BYTES) {
        Ok(text) => (status, [(CONTENT_TYPE, "application/json")], text).into_response(),
        Err(error) => QueryError::unreadable(error).into_response(),
    }
}

pub(super) fn stores<'a>(stores: impl Iterator<Item = &'a Queryable>) -> Response {
    let described = stores.map(|Queryable { definition, subtopology, .. }| {
        object([
            ("name", Value::text(&definition.name)),
            ("kind", Value::text(kind_name(definition.kind))),
            ("key", Value::from(definition.key.to_string())),
            ("value", Value::from(definition.value.to_string())),
            ("global", Value::Bool(subtopology.is_none())),
        ])
    });
    respond(StatusCode::OK, &object([("stores", Value::list(described.collect()))]))
}

pub(super) fn rows(result: &Answer<Value, Value>) -> Response {
    let rows = result.rows.iter().map(|found| Value::Map(Arc::new(row(found))));
    let body = object([
        ("rows", Value::list(rows.collect())),
        ("next", result.next.as_ref().map_or(Value::Null, |next| Value::from(next.to_string()))),
        ("positions", positions(&result.positions)),
    ]);
    respond(StatusCode::OK, &body)
}

/// Builds the response to a key query.
pub(super) fn one_row(result: &Answer<Value, Value>) -> Response {
    let (status, mut body) = match result.rows.as_slice() {
        [found] => (StatusCode::OK, row(found)),
        [] => (StatusCode::NOT_FOUND, fields([("error", Value::text("the key has no row"))])),
        rows => {
            let partitions: Vec<i32> = rows.iter().filter_map(|row| row.partition).collect();
            let message = format!(
                "the partitions {partitions:?} each have a row of the key: give `partition`"
            );
            return error(StatusCode::CONFLICT, message);
        }
    };
    body.insert(Str::from_static("positions"), positions(&result.positions));
    respond(status, &Value::Map(Arc::new(body)))
}

pub(super) fn error(status: StatusCode, message: impl ToString) -> Response {
    (status, axum::Json(serde_json::json!({ "error": message.to_string() }))).into_response()
}

impl IntoResponse for QueryError {
    fn into_response(self) -> Response {
        match self {
            QueryError::UnknownStore(_) => error(StatusCode::NOT_FOUND, self),
            QueryError::Invalid(_) => error(StatusCode::BAD_REQUEST, self),
            QueryError::Unreadable(_) => error(StatusCode::INTERNAL_SERVER_ERROR, self),
            QueryError::Unavailable(_) | QueryError::Busy | QueryError::Timeout => {
                ([(RETRY_AFTER, "1")], error(StatusCode::SERVICE_UNAVAILABLE, self)).into_response()
            }
        }
    }
}
