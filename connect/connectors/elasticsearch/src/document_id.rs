//! The id and the version of a record's document.

use connect_api::{SinkRecord, Value};

use crate::action::{InvalidRecord, invalid};
use crate::document::json;
use crate::keys::IGNORE_KEY;
use crate::rejected::Kind;
use crate::settings::Id;

/// A longer id makes the server reject the whole request.
const MAX_ID_BYTES: usize = 512;

fn integer(value: &Value) -> Option<i64> {
    match value {
        Value::Int8(number) => Some((*number).into()),
        Value::Int16(number) => Some((*number).into()),
        Value::Int32(number) => Some((*number).into()),
        Value::Int64(number) => Some(*number),
        _ => None,
    }
}

/// Appends a JSON string, or nothing if the server generates the id.
pub(crate) fn write_id(
    id: &mut Vec<u8>,
    kind: Id,
    record: &SinkRecord,
) -> Result<(), InvalidRecord> {
    match (kind, &record.record.key.value) {
        (Id::Generated, _) => {}
        (Id::Position, _) => {
            // A transformation may give records of several topics one name.
            json(id, record.original.topic.as_str());
            id.pop();
            for number in [record.original.partition.into(), record.offset] {
                id.push(b'+');
                json(id, &number);
            }
            id.push(b'"');
        }
        (Id::Key, Value::String(key)) if key.len() > MAX_ID_BYTES => {
            return Err((
                Kind::Malformed,
                format!("the key has {} bytes, and an id at most {MAX_ID_BYTES}", key.len()),
            ));
        }
        (Id::Key, Value::String(key)) if !key.is_empty() => json(id, key.as_str()),
        (Id::Key, key) => {
            let number = integer(key).ok_or_else(|| {
                invalid(format!("a document's id is the record's key, which must be an integer or text that is not empty; or set {IGNORE_KEY}=true"))
            })?;
            id.push(b'"');
            json(id, &number);
            id.push(b'"');
        }
    }
    Ok(())
}

pub(crate) fn version_in(record: &SinkRecord, name: &str) -> Result<i64, InvalidRecord> {
    let header = record.record.headers.iter().rfind(|header| header.key == name);
    let version = header.and_then(|header| match &header.value.value {
        Value::String(text) => text.trim().parse().ok(),
        Value::Bytes(bytes) => str::from_utf8(bytes).ok()?.trim().parse().ok(),
        value => integer(value),
    });
    let version = version.filter(|version| *version >= 0);
    version.ok_or_else(|| {
        invalid(format!("the record has no header {name} with a non-negative integer"))
    })
}
