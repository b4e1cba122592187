//! Connect's values as JSON without a schema, and as text.

use connect_api::logical_text::{self, Dates};
use connect_api::{Schema, Type, Value, base64, number_text};
use serde_json::Value as Json;

/// As `JsonConverter` writes it: bytes and decimals in Base64, dates and times as numbers.
pub(crate) fn to_json(schema: Option<&Schema>, value: &Value) -> Json {
    let items = schema.and_then(Schema::value_schema);
    let float = |text: String| text.parse().map_or(Json::String(text), Json::Number);
    match value {
        Value::Null => {
            schema.and_then(Schema::default_value).map_or(Json::Null, |value| to_json(None, value))
        }
        Value::Int8(number) => (*number).into(),
        Value::Int16(number) => (*number).into(),
        Value::Int32(number) => (*number).into(),
        Value::Int64(number) => (*number).into(),
        Value::Float32(number) => float(number_text::float32(*number)),
        Value::Float64(number) if number.is_finite() => (*number).into(),
        Value::Float64(number) => number_text::float64(*number).into(),
        Value::Boolean(value) => (*value).into(),
        Value::String(text) => text.as_str().into(),
        Value::Bytes(bytes) => base64::encode(bytes).into(),
        Value::Array(values) => values.iter().map(|value| to_json(items, value)).collect(),
        Value::Map(pairs) if has_string_keys(schema, pairs) => pairs
            .iter()
            .map(|(key, value)| (text(None, key).unwrap_or_default(), to_json(items, value)))
            .collect(),
        Value::Map(pairs) => pairs
            .iter()
            .map(|(key, value)| vec![to_json(None, key), to_json(items, value)])
            .collect(),
        Value::Struct(inner) => {
            let fields = inner.schema().fields().iter().zip(inner.values());
            fields
                .map(|(field, value)| (field.name.clone(), to_json(Some(&field.schema), value)))
                .collect()
        }
    }
}

/// Checks the schema too, so that an empty map has the same form as the others.
fn has_string_keys(schema: Option<&Schema>, pairs: &[(Value, Value)]) -> bool {
    schema.and_then(Schema::key_schema).is_none_or(|keys| keys.type_() == Type::String)
        && pairs.iter().all(|(key, _)| matches!(key, Value::String(_)))
}

/// A primitive value as Kafka's `Values.convertToString` writes it, and any other as JSON. None for
/// null.
pub(crate) fn text(schema: Option<&Schema>, value: &Value) -> Option<String> {
    let logical = schema.and_then(|schema| logical_text::to_string(schema, value, Dates::Iso));
    logical.or_else(|| match value {
        Value::Null => None,
        Value::String(text) => Some(text.to_string()),
        Value::Bytes(bytes) => Some(base64::encode(bytes)),
        Value::Float32(number) => Some(number_text::float32(*number)),
        Value::Float64(number) => Some(number_text::float64(*number)),
        other => Some(to_json(schema, other).to_string()),
    })
}

#[cfg(test)]
mod tests {
    use connect_api::{SchemaBuilder, Struct, logical};

    use super::*;

    #[test]
    fn encodes_struct_as_object_with_defaults() {
        let name = SchemaBuilder::new(Type::String).default_value(Value::string("-")).build();
        let schema =
            SchemaBuilder::structure().field("name", name).field("part", Schema::float32()).build();
        let value = Struct::new(schema, vec![Value::Null, Value::Float32(0.1)]).unwrap();
        assert_eq!(text(None, &Value::Struct(value)).unwrap(), r#"{"name":"-","part":0.1}"#);
        let pairs = Value::Map(vec![(Value::Int8(1), Value::Float64(f64::NAN))]);
        assert_eq!(to_json(None, &pairs).to_string(), r#"[[1,"NaN"]]"#);
    }

    #[test]
    fn key_schema_decides_the_form_of_an_empty_map() {
        for (keys, expected) in [(Type::String, "{}"), (Type::Int32, "[]")] {
            let schema = SchemaBuilder::map(SchemaBuilder::new(keys).build(), Schema::float32());
            let json = to_json(Some(&schema.build()), &Value::Map(Vec::new()));
            assert_eq!(json.to_string(), expected);
        }
    }

    #[test]
    fn formats_dates_and_decimals_as_text() {
        for (schema, value, expected) in [
            (SchemaBuilder::new(Type::Int32).name(logical::DATE), Value::Int32(1), "1970-01-02"),
            (
                SchemaBuilder::new(Type::Int32).name(logical::DATE),
                Value::Int32(2_932_896),
                "9999-12-31",
            ),
            (SchemaBuilder::new(Type::Int32).name(logical::TIME), Value::Int32(0), "00:00:00.000Z"),
            (
                SchemaBuilder::new(Type::Int64).name(logical::TIMESTAMP),
                Value::Int64(1500),
                "1970-01-01T00:00:01.500Z",
            ),
            (logical::decimal(2), Value::Bytes(vec![125].into()), "1.25"),
        ] {
            assert_eq!(text(Some(&schema.build()), &value).unwrap(), expected);
        }
    }
}
