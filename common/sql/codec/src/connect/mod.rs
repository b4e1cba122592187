//! Connect's data model, through which Avro and Protobuf are read and all schemas are described.

mod read;
mod types;
mod write;

use connect_api::{Field as SchemaField, Schema, Struct, Value};
use connect_formats::protobuf;
use sql_types::{Error, Field, Result, SqlState};

pub(super) use self::read::read_value;
pub(super) use self::types::{column_of, difference};
pub(super) use self::write::{Mapping, RecordWriter};

/// The position of a field in a struct.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    field: usize,
    /// The position within that field, if it is a Protobuf `oneof`.
    member: Option<usize>,
}

impl Position {
    /// Finds the field for `column`, which is one of `columns`.
    pub(super) fn find(schema: &Schema, column: &Field, columns: &[Field]) -> Result<Option<Self>> {
        if let Some((position, _)) = fields(schema).find(|(_, field)| field.name == column.name) {
            return Ok(Some(position));
        }
        let is_similar = |name: &str| name.eq_ignore_ascii_case(&column.name);
        let is_column = |name: &str| columns.iter().any(|other| other.name == name);
        let mut similar =
            fields(schema).filter(|(_, field)| is_similar(&field.name) && !is_column(&field.name));
        let Some((position, _)) = similar.next() else { return Ok(None) };
        let has_twin = columns.iter().filter(|other| is_similar(&other.name)).count() > 1;
        if has_twin || similar.next().is_some() {
            return Err(ambiguous_name());
        }
        Ok(Some(position))
    }

    pub(super) fn get(self, record: &Struct) -> Option<(&Value, &Schema)> {
        let value = record.values().get(self.field)?;
        let schema = &record.schema().fields().get(self.field)?.schema;
        match (self.member, value) {
            (Some(field), Value::Struct(oneof)) => Self { field, member: None }.get(oneof),
            _ => Some((value, schema)),
        }
    }
}

/// Returns the fields of a struct. The members of a `oneof` are fields of their message.
pub(super) fn fields(schema: &Schema) -> impl Iterator<Item = (Position, &SchemaField)> {
    schema.fields().iter().enumerate().flat_map(|(index, field)| {
        let is_oneof = protobuf::is_union(&field.schema);
        let members = if is_oneof { field.schema.fields() } else { std::slice::from_ref(field) };
        members.iter().enumerate().map(move |(member, field)| {
            (Position { field: index, member: is_oneof.then_some(member) }, field)
        })
    })
}

#[cold]
pub(super) fn ambiguous_name() -> Error {
    let message = "no field has exactly this name, and several names differ from it only in case";
    let error = Error::new(SqlState::AmbiguousColumn, message);
    error.with_hint("declare the column with the exact name, in double quotes")
}
