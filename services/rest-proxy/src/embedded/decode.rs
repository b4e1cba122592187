//! Converts records to v2 response JSON.

use std::io::Write as _;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use client::ConsumerRecord;
use connect_api::Role;
use connect_formats::wire;
use serde_json::json;
use serde_json::value::RawValue;

use super::Format;
use crate::error::{Code, RestError};
use crate::schemas::Schemas;

/// On error, `out` may end with a partial record.
pub(crate) async fn write_record(
    format: Format,
    schemas: &Schemas,
    record: &ConsumerRecord,
    out: &mut Vec<u8>,
) -> Result<(), RestError> {
    let ConsumerRecord { topic, partition, offset, .. } = record;
    // Writing to a vector cannot fail.
    let _ = write!(out, r#"{{"topic":{}"#, json!(topic.as_str()));
    for (role, name) in [(Role::Key, "key"), (Role::Value, "value")] {
        let _ = write!(out, r#","{name}":"#);
        let written = write_data(format, schemas, record, role, out).await;
        written.map_err(|error| {
            error.at(format!("the {name} at offset {offset} of {topic}-{partition}"))
        })?;
    }
    let _ = write!(out, r#","partition":{partition},"offset":{offset}}}"#);
    Ok(())
}

async fn write_data(
    format: Format,
    schemas: &Schemas,
    record: &ConsumerRecord,
    role: Role,
    out: &mut Vec<u8>,
) -> Result<(), RestError> {
    let unreadable = |error: String| Code::Kafka.with(format!("{error}; seek past it to continue"));
    match (if role == Role::Key { &record.key } else { &record.value }, format) {
        (None, _) => out.extend(b"null"),
        (Some(bytes), Format::Binary | Format::String) => {
            out.push(b'"');
            out.extend(BASE64_STANDARD.encode(bytes).as_bytes());
            out.push(b'"');
        }
        (Some(bytes), Format::Json) => {
            let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
            let json = serde_json::from_slice::<&RawValue>(text);
            out.extend(json.map_err(|_| unreadable("it is not JSON".to_owned()))?.get().as_bytes());
        }
        (Some(bytes), _) => {
            let split = wire::split(role, &record.headers, bytes);
            let (id, payload) = split.map_err(|_| unreadable("it names no schema".to_owned()))?;
            let codec = schemas
                .reader(id)
                .await
                .map_err(|it| it.map_code(Code::InvalidSchema, Code::Kafka))?;
            let decoded = schemas.threads.decode(&codec, &payload, out).await;
            decoded.map_err(|error| unreadable(error.to_string()))?;
        }
    }
    Ok(())
}
