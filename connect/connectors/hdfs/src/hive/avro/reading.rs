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
    let declared = table["fields"].as_array()?;
    let unreadable = file["fields"].as_array()?.iter().find(|field| {
        let declared =
            declared.iter().find(|declared| names_and_aliases(declared).contains(&field["name"]));
        declared.is_some_and(|declared| !can_read(&declared["type"], &field["type"]))
    });
    Some(unreadable?["name"].as_str()?.to_owned())
}

fn can_read(table: &Json, file: &Json) -> bool {
    match (kind(table), kind(file)) {
        (_, "union") => members(file).iter().all(|member| can_read(table, member)),
        ("union", _) => members(table).iter().any(|member| can_read(member, file)),
        ("record", "record") => first_unreadable(table, file).is_none(),
        ("array", "array") => can_read(&table["items"], &file["items"]),
        ("map", "map") => can_read(&table["values"], &file["values"]),
        ("enum", "enum") => {
            let symbols = members(&table["symbols"]);
            table["name"] == file["name"]
                && members(&file["symbols"]).iter().all(|symbol| symbols.contains(symbol))
        }
        ("fixed", "fixed") => table["name"] == file["name"] && table["size"] == file["size"],
        ("long", "int")
        | ("double", "int" | "long" | "float")
        | ("string", "bytes")
        | ("bytes", "string") => true,
        (table, file) => table == file,
    }
}
