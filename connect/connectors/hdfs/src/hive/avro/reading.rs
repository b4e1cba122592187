//! Whether Avro's readers can read a file by the schema of its table.

use serde_json::Value as Json;

use super::fields::names_and_aliases;
use super::names::expanded;
use super::{kind, members};

/// Returns a field of `file` that `table` declares but cannot read.
pub(in crate::hive) fn unreadable_field(table: &str, file: &str) -> Option<String> {
    first_unreadable(&expanded(table)?, &expanded(file)?)
}

fn first_unreadable(table: &Json, file: &Json) -> Option<String> {
    let known = table["fields"].as_array()?;
    let unreadable = file["fields"].as_array()?.iter().find(|field| {
        let known = known.iter().find(|known| names_and_aliases(known).contains(&field["name"]));
        known.is_some_and(|known| !reads(&known["type"], &field["type"]))
    });
    Some(unreadable?["name"].as_str()?.to_owned())
}

fn reads(table: &Json, file: &Json) -> bool {
    match (kind(table), kind(file)) {
        (_, "union") => members(file).iter().all(|member| reads(table, member)),
        ("union", _) => members(table).iter().any(|member| reads(member, file)),
        ("record", "record") => first_unreadable(table, file).is_none(),
        ("array", "array") => reads(&table["items"], &file["items"]),
        ("map", "map") => reads(&table["values"], &file["values"]),
        ("enum", "enum") => {
            let known = members(&table["symbols"]);
            table["name"] == file["name"]
                && members(&file["symbols"]).iter().all(|symbol| known.contains(symbol))
        }
        ("fixed", "fixed") => table["name"] == file["name"] && table["size"] == file["size"],
        ("long", "int")
        | ("double", "int" | "long" | "float")
        | ("string", "bytes")
        | ("bytes", "string") => true,
        (table, file) => table == file,
    }
}
