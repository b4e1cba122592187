//! The rules of the Avro 1.12 specification that decoding does not depend on.

use std::collections::HashSet;

use serde_json::Value as Json;

use super::parse::{Object, strings};
use super::{ErrorKind, Kind, Node};

/// Maximum total number of type aliases.
pub(super) const MAX_ALIASES: usize = 10_000;

/// Checks a type, field or symbol name. Allows any Unicode letter, as Avro's Java library does.
pub(super) fn check_name(name: &str) -> Result<(), ErrorKind> {
    let is_valid = name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    if is_valid { Ok(()) } else { Err(ErrorKind::InvalidName(name.to_owned())) }
}

/// Checks the symbols of an enum or the size of a fixed.
pub(super) fn check_definition(kind: &Kind, object: &Object) -> Result<(), ErrorKind> {
    match kind {
        Kind::Fixed(size) if i32::try_from(*size).is_err() => {
            Err(ErrorKind::Expected("size", "a number of bytes"))
        }
        Kind::Enum(symbols) => {
            let mut seen = HashSet::new();
            for symbol in symbols {
                check_name(symbol)?;
                if !seen.insert(symbol.as_str()) {
                    return Err(ErrorKind::DuplicateSymbol(symbol.clone()));
                }
            }
            let default = object.get("default").and_then(Json::as_str);
            let unknown = default.filter(|default| !seen.contains(default));
            unknown.map_or(Ok(()), |default| Err(ErrorKind::UnknownDefault(default.to_owned())))
        }
        _ => Ok(()),
    }
}

/// Checks a union's `branch` against those `seen` before it.
pub(super) fn check_branch(branch: &Node, seen: &mut HashSet<String>) -> Result<(), ErrorKind> {
    if matches!(branch.kind, Kind::Union(_)) {
        return Err(ErrorKind::NestedUnion);
    }
    seen.replace(branch.describe()).map_or(Ok(()), |name| Err(ErrorKind::DuplicateBranch(name)))
}

pub(super) fn check_field_attributes(field: &Object) -> Result<(), ErrorKind> {
    let order = field.get("order").and_then(Json::as_str).map(str::to_ascii_lowercase);
    if !matches!(order.as_deref(), None | Some("ascending" | "descending" | "ignore")) {
        return Err(ErrorKind::Expected("order", "ascending, descending or ignore"));
    }
    strings(field, "aliases").map(drop)
}
