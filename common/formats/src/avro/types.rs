//! Parsed Avro schemas.

pub(super) use schema_parser::avro::{Field, Id, Kind, Node, Types};
use schema_parser::avro::{Mode, Parser};

use super::names;
use crate::format::{Definition, FormatError};
use crate::limits::MAX_TYPES;

pub(super) fn parse(definition: &Definition) -> Result<Types, FormatError> {
    let mut parser = Parser::new(Mode::Lenient { max_types: MAX_TYPES });
    for text in definition.imports.iter().map(|(_, text)| text).chain([&definition.text]) {
        parser.parse(&serde_json::from_str(text).map_err(invalid)?).map_err(invalid)?;
    }
    Ok(parser.types)
}

fn invalid(cause: impl std::fmt::Display) -> FormatError {
    FormatError::schema(format!("the Avro schema is not valid: {cause}"))
}

/// The types of key and value, if an array of `item` stands for a map.
pub(super) fn map_entry(types: &Types, item: Id) -> Option<(Id, Id)> {
    let node = &types[item];
    let is_marked = node.name.as_deref() == Some(names::MAP_ENTRY)
        || node.text(names::INTERNAL_TYPE) == Some("MapEntry");
    let Kind::Record(fields) = &node.kind else { return None };
    let [key, value] = fields.as_slice() else { return None };
    (is_marked && key.name == "key" && value.name == "value").then_some((key.type_, value.type_))
}
