//! The headers of a record as one value.

use std::sync::LazyLock;

use connect_api::{
    DataError, Header, Schema, SchemaAndValue, SchemaBuilder, SinkRecord, Struct, Value, base64,
    number_text,
};

static HEADER: LazyLock<Schema> = LazyLock::new(|| {
    let header = SchemaBuilder::structure().name("Header").field("key", Schema::string());
    header.field("value", Schema::optional_string()).build()
});
static HEADERS: LazyLock<Schema> = LazyLock::new(|| SchemaBuilder::array(HEADER.clone()).build());

/// The values are text, so that all records have one schema for their headers.
pub(super) fn headers(record: &SinkRecord) -> Result<SchemaAndValue, DataError> {
    let item = |header: &Header| {
        let value = text(header, record).map_or(Value::Null, |text| Value::string(&text));
        Struct::new(HEADER.clone(), vec![Value::String(header.key.clone()), value])
            .map(Value::Struct)
    };
    let items = record.record.headers.iter().map(item).collect::<Result<_, _>>()?;
    Ok(SchemaAndValue::new(HEADERS.clone(), Value::Array(items)))
}

fn text(header: &Header, record: &SinkRecord) -> Option<String> {
    // The header converter reads text as numbers, dates and lists, which would not be written back
    // alike.
    let is_same = |other: &&Header| other.key == header.key;
    let index = record
        .record
        .headers
        .iter()
        .filter(is_same)
        .position(|other| std::ptr::eq(other, header))?;
    let raw = record.raw.headers.iter().filter(|(key, _)| *key == header.key).nth(index);
    let raw = raw.and_then(|(_, bytes)| bytes.as_deref());
    Some(match (&header.value.value, raw) {
        (Value::Null, _) => return None,
        (Value::String(text), _) => text.to_string(),
        (Value::Bytes(bytes), None) => base64::encode(bytes),
        (_, Some(raw)) => {
            std::str::from_utf8(raw).map_or_else(|_| base64::encode(raw), str::to_owned)
        }
        (Value::Boolean(flag), _) => flag.to_string(),
        (Value::Int8(number), _) => number.to_string(),
        (Value::Int16(number), _) => number.to_string(),
        (Value::Int32(number), _) => number.to_string(),
        (Value::Int64(number), _) => number.to_string(),
        (Value::Float32(number), _) => number_text::float32(*number),
        (Value::Float64(number), _) => number_text::float64(*number),
        (Value::Array(_) | Value::Map(_) | Value::Struct(_), None) => return None,
    })
}
