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
    let derived = if optional { builder.optional() } else { builder }.build();
    let is_equivalent = |hint: &&Schema| {
        hint.type_() == derived.type_()
            && hint.is_optional() == optional
            && hint.fields() == derived.fields()
            && (hint.key_schema(), hint.value_schema())
                == (derived.key_schema(), derived.value_schema())
            && logical::decimal_scale(hint) == logical::decimal_scale(&derived)
    };
    hint.filter(is_equivalent).cloned().unwrap_or(derived)
}
