//! Options and literals as text.

use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MapKey, Value};

/// Formats each option as `name = value`, built-in options first.
pub(super) fn list(options: &DynamicMessage) -> Vec<String> {
    let builtin =
        options.fields().map(|(field, value)| (field.name().to_owned(), field.kind(), value));
    let custom =
        options.extensions().map(|(e, value)| (format!("(.{})", e.full_name()), e.kind(), value));
    let mut all = Vec::new();
    for (name, kind, value) in builtin.chain(custom) {
        let values = value.as_list().unwrap_or(std::slice::from_ref(value));
        all.extend(values.iter().map(|value| format!("{name} = {}", literal(value, &kind))));
    }
    all
}

/// Formats the options of a field or enum value.
pub(super) fn bracketed(options: Vec<String>) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

pub(super) fn literal(value: &Value, kind: &Kind) -> String {
    match value {
        Value::Bool(value) => value.to_string(),
        Value::I32(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::U32(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        Value::F32(value) => format!("{value:?}").to_lowercase(),
        Value::F64(value) => format!("{value:?}").to_lowercase(),
        Value::String(text) => quoted(text.as_bytes()),
        Value::Bytes(bytes) => quoted(bytes),
        Value::EnumNumber(number) => {
            let named = kind.as_enum().and_then(|values| values.get_value(*number));
            named.map_or_else(|| number.to_string(), |value| value.name().to_owned())
        }
        Value::List(all) => {
            format!(
                "[{}]",
                all.iter().map(|value| literal(value, kind)).collect::<Vec<_>>().join(", ")
            )
        }
        Value::Map(entries) => {
            let value_kind =
                kind.as_message().map_or(Kind::Bytes, |m| m.map_entry_value_field().kind());
            let entry = |(key, value): (&MapKey, _)| {
                let key = literal(&key.clone().into(), kind);
                format!("{{ key: {key} value: {} }}", literal(value, &value_kind))
            };
            // Sort map entries so that the output is deterministic.
            let mut entries: Vec<_> = entries.iter().map(entry).collect();
            entries.sort();
            format!("[{}]", entries.join(", "))
        }
        Value::Message(message) => {
            let member = |(field, value): (FieldDescriptor, _)| {
                format!("{}: {} ", field.name(), literal(value, &field.kind()))
            };
            format!("{{ {}}}", message.fields().map(member).collect::<String>())
        }
    }
}

pub(super) fn quoted(bytes: &[u8]) -> String {
    format!("\"{}\"", bytes.escape_ascii())
}
