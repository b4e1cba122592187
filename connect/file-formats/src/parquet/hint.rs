//! A hint is the corresponding part of the writer's schema. It is used where it matches the
//! columns.

use connect_api::{Schema, SchemaBuilder, logical};

/// Returns the hint if it describes the same values as the derived schema, or else the derived
/// schema.
pub(super) fn choose_schema(
    builder: SchemaBuilder,
    optional: bool,
    hint: Option<&Schema>,
) -> Schema {
    let own = if optional { builder.optional() } else { builder }.build();
    let agrees = |hint: &&Schema| {
        hint.type_() == own.type_()
            && hint.is_optional() == optional
            && hint.fields() == own.fields()
            && (hint.key_schema(), hint.value_schema()) == (own.key_schema(), own.value_schema())
            && logical::decimal_scale(hint) == logical::decimal_scale(&own)
    };
    hint.filter(agrees).cloned().unwrap_or(own)
}
