//! A type-preserving JSON encoding of records, shared with `Originals.java`.

use connect_api::{ConnectRecord, Schema, SchemaAndValue, Value, base64};
use serde_json::{Value as Json, json};

pub(crate) fn record(record: &ConnectRecord) -> Json {
    let headers = record.headers.iter().map(|one| json!([one.key.as_str(), data(&one.value)]));
    json!({
        "topic": record.topic.as_str(),
        "partition": record.kafka_partition,
        "timestamp": record.timestamp_ms,
        "key": data(&record.key),
        "value": data(&record.value),
        "headers": Json::from_iter(headers),
    })
}

fn data(data: &SchemaAndValue) -> Json {
    json!([data.schema.as_ref().map(schema), value(&data.value)])
}

fn schema(of: &Schema) -> Json {
    let fields = of.fields().iter().map(|field| json!([field.name, schema(&field.schema)]));
    let mut all = json!({
        "type": of.type_().name(),
        "optional": of.is_optional().then_some(true),
        "name": of.name(),
        "version": of.version(),
        "doc": of.doc(),
        "parameters": Some(of.parameters()).filter(|parameters| !parameters.is_empty()),
        "default": of.default_value().map(value),
        "fields": (!of.fields().is_empty()).then(|| Json::from_iter(fields)),
        "keys": of.key_schema().map(schema),
        "values": of.value_schema().map(schema),
    });
    all.as_object_mut().unwrap().retain(|_, part| !part.is_null());
    all
}

/// Null, or the type and the content. Floats are their bits.
fn value(of: &Value) -> Json {
    let content = match of {
        Value::Null => return Json::Null,
        Value::Int8(number) => json!(number),
        Value::Int16(number) => json!(number),
        Value::Int32(number) => json!(number),
        Value::Int64(number) => json!(number),
        Value::Float32(number) => json!(number.to_bits().cast_signed()),
        Value::Float64(number) => json!(number.to_bits().cast_signed()),
        Value::Boolean(value) => json!(value),
        Value::String(text) => json!(text.as_str()),
        Value::Bytes(bytes) => json!(base64::encode(bytes)),
        Value::Array(items) => items.iter().map(value).collect(),
        Value::Map(pairs) => {
            pairs.iter().map(|(key, item)| json!([value(key), value(item)])).collect()
        }
        Value::Struct(inner) => inner.values().iter().map(value).collect(),
    };
    json!([of.type_().unwrap().name(), content])
}

/// Java's maps have no order.
pub(crate) fn sort_maps(json: &mut Json) {
    match json {
        Json::Object(parts) => parts.values_mut().for_each(sort_maps),
        Json::Array(items) => {
            items.iter_mut().for_each(sort_maps);
            if let [Json::String(type_), Json::Array(pairs)] = &mut items[..]
                && type_ == "map"
            {
                pairs.sort_by_cached_key(|pair| pair[0].to_string());
            }
        }
        _ => {}
    }
}
