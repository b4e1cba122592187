//! Tests and describes values.

use std::collections::HashSet;
use std::convert::identity;

use sql_types::jsonb::Value;
use sql_types::{Datum, Jsonb, Result, Type};

use super::wrong_kind;
use crate::Args;
use crate::functions::{BOOL, INT4, JSONB, TEXT, array_of};
use crate::table::Category;

pub(super) fn register(category: &mut Category) {
    category
        .add("@>", "Tests whether the first value contains the fields or elements of the second.")
        .example(r#"'{"a": 1, "b": 2}'::jsonb @> '{"b": 2}'"#, "t")
        .scalar(&[JSONB, JSONB], BOOL, |args| contains(args[0], args[1]));
    category
        .add("<@", "Tests whether the second value contains the fields or elements of the first.")
        .example("'[3, 1]'::jsonb <@ '[1, 2, 3]'", "t")
        .scalar(&[JSONB, JSONB], BOOL, |args| contains(args[1], args[0]));
    category
        .add("?", "Tests whether a text is a key of an object or an element of an array.")
        .example(r#"'{"a": 1}'::jsonb ? 'a'"#, "t")
        .scalar(&[JSONB, TEXT], BOOL, |args| {
            Ok(has(args[0].as_jsonb()?, args[1].as_text()?).into())
        });
    category
        .add("?|", "Tests whether any of the texts is a key or an element.")
        .example(r#"'{"a": 1}'::jsonb ?| ARRAY['a', 'b']"#, "t")
        .scalar(&[JSONB, array_of(Type::Text)], BOOL, |args| {
            Ok(has_each(args[0], args[1])?.any(identity).into())
        });
    category
        .add("?&", "Tests whether all of the texts are keys or elements.")
        .example(r#"'{"a": 1}'::jsonb ?& ARRAY['a', 'b']"#, "f")
        .scalar(&[JSONB, array_of(Type::Text)], BOOL, |args| {
            Ok(has_each(args[0], args[1])?.all(identity).into())
        });
    category
        .add("jsonb_typeof", "Returns object, array, string, number, boolean or null as text.")
        .example("jsonb_typeof('1.5')", "number")
        .scalar(&[JSONB], TEXT, |args| Ok(args[0].as_jsonb()?.type_name().into()));
    category
        .add("jsonb_array_length", "Returns the number of elements of an array.")
        .example("jsonb_array_length('[1, [2, 3]]')", "2")
        .scalar(&[JSONB], INT4, array_length);
    category
        .add("jsonb_pretty", "Returns the value as indented text.")
        .example("replace(jsonb_pretty('[1, 2]'), chr(10), '/')", "[/    1,/    2/]")
        .scalar(&[JSONB], TEXT, |args| Ok(args[0].as_jsonb()?.pretty()?.into()));
}

fn contains(container: &Datum, content: &Datum) -> Result<Datum> {
    container.as_jsonb()?.contains(content.as_jsonb()?).map(Datum::Bool)
}

fn has(value: &Jsonb, key: &str) -> bool {
    match value.value() {
        Value::Object(_) => value.get(key).is_some(),
        Value::Array(elements) => elements.iter().any(|element| element.as_str() == Some(key)),
        _ => value.as_str() == Some(key),
    }
}

/// Returns the result of [`has`] for each key that is not null, in linear time.
fn has_each(value: &Datum, keys: &Datum) -> Result<impl Iterator<Item = bool>> {
    let value = value.as_jsonb()?;
    let strings: Option<HashSet<_>> = match value.value() {
        Value::Array(elements) => Some(elements.iter().filter_map(Jsonb::as_str).collect()),
        _ => None,
    };
    let keys = keys.as_array()?.iter().filter_map(|key| key.as_text().ok());
    Ok(keys.map(move |key| match &strings {
        Some(strings) => strings.contains(key),
        None => has(value, key),
    }))
}

fn array_length(args: Args<'_>) -> Result<Datum> {
    let array = args[0].as_jsonb()?;
    match array.value() {
        // The size limit keeps lengths far below 2^31.
        Value::Array(elements) => Ok(Datum::Int4(elements.len() as i32)),
        _ => Err(wrong_kind("get the array length of", array)),
    }
}
