//! The members of a JSON object, from a struct or a map.

use connect_api::{Schema, Struct, Value};

/// A name, its value, and that value's schema.
pub(super) type Member<'a> = (&'a str, &'a Value, Option<&'a Schema>);

pub(super) fn fields(inner: &Struct) -> impl Iterator<Item = Member<'_>> + Clone {
    let fields = inner.schema().fields().iter().zip(inner.values());
    fields.map(|(field, value)| (field.name.as_str(), value, Some(&field.schema)))
}

/// Returns the entries with string keys.
pub(super) fn entries<'a>(
    pairs: &'a [(Value, Value)],
    schema: Option<&'a Schema>,
) -> impl Iterator<Item = Member<'a>> + Clone {
    let schema = schema.and_then(Schema::value_schema);
    pairs.iter().filter_map(move |(key, value)| match key {
        Value::String(name) => Some((name.as_str(), value, schema)),
        _ => None,
    })
}
