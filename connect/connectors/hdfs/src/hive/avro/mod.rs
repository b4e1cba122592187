//! Merges a table's Avro reader schema with the schema of a new file.

mod fields;
mod names;
mod reading;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use serde_json::{Value as Json, json};

use self::fields::merge_fields;
use self::names::{define_once, expanded};
pub(super) use self::reading::unreadable_field;
use super::types::{is_wider, widest_decimal};

const WIDENING: [&[&str]; 2] = [&["int", "long"], &["float", "double"]];

/// Merges `file` into `table`, omitting fields that match `is_excluded`. Returns `None` unless both
/// are record schemas.
pub(super) fn merged(
    table: Option<&str>,
    file: &str,
    is_excluded: impl Fn(&str) -> bool,
) -> Option<Json> {
    let mut new = expanded(file)?;
    let fields = new.get_mut("fields")?.as_array_mut()?;
    fields.retain(|field| !field["name"].as_str().is_some_and(&is_excluded));
    let mut merged = match table {
        Some(table) => merge(&expanded(table).filter(|old| old["fields"].is_array())?, &new),
        // Older files can lack some fields.
        None => merge(&new, &json!({"type": "record", "fields": []})),
    };
    define_once(&mut merged, &mut HashMap::new());
    Some(merged)
}

fn kind(schema: &Json) -> &str {
    let name = schema.get("type").unwrap_or(schema).as_str();
    if schema.is_array() { "union" } else { name.unwrap_or_default() }
}

fn members(schema: &Json) -> Vec<Json> {
    schema.as_array().cloned().unwrap_or_else(|| vec![schema.clone()])
}

/// Keeps `old` if no schema can read both.
fn merge(old: &Json, new: &Json) -> Json {
    let mut merged = old.clone();
    match (kind(old), kind(new)) {
        ("union", _) | (_, "union") => return merge_unions(members(old), &members(new)),
        ("record", "record") if old.is_object() => {
            merged["fields"] = merge_fields(&old["fields"], &new["fields"]);
        }
        ("array", "array") if old.is_object() => {
            merged["items"] = merge(&old["items"], &new["items"]);
        }
        ("map", "map") if old.is_object() => {
            merged["values"] = merge(&old["values"], &new["values"]);
        }
        ("enum", "enum") => {
            if let Some(symbols) = merged.get_mut("symbols").and_then(Json::as_array_mut) {
                let added = members(&new["symbols"])
                    .into_iter()
                    .filter(|symbol| !members(&old["symbols"]).contains(symbol));
                symbols.extend(added);
            }
        }
        ("bytes", "bytes")
            if old["logicalType"] == "decimal" && new["logicalType"] == "decimal" =>
        {
            let digits =
                |schema: &Json| ["precision", "scale"].map(|key| schema[key].as_u64().unwrap_or(0));
            let [precision, scale] = widest_decimal(digits(old), digits(new));
            (merged["precision"], merged["scale"]) = (precision.into(), scale.into());
        }
        (old, wider) if is_wider(&WIDENING, wider, old) => return new.clone(),
        _ => {}
    }
    merged
}

/// Only null is added, as any other member would change the column's type for Hive.
fn merge_unions(mut old: Vec<Json>, new: &[Json]) -> Json {
    let has_one_type = old.iter().filter(|member| kind(member) != "null").count() == 1;
    for member in new {
        let is_match = |existing: &&mut Json| match (kind(existing), kind(member)) {
            ("null", other) | (other, "null") => other == "null",
            (existing_kind, kind) => {
                has_one_type || (existing_kind == kind && existing["name"] == member["name"])
            }
        };
        match old.iter_mut().find(is_match) {
            Some(existing) => *existing = merge(existing, member),
            None if kind(member) == "null" => old.push(member.clone()),
            None => {}
        }
    }
    Json::Array(old)
}
