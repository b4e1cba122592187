//! Which fields of a record are written to which table. It is worked out once for a topic and its
//! schemas.

use std::collections::HashSet;

use connect_api::{ConnectRecord, DataError, Schema, SinkRecord, Type};

use super::field::{Field, FieldSource};
use super::keys::{DELETE, PK_FIELDS, PK_MODE, WHITELIST};
use super::settings::{Action, KeyMode, Settings};
use crate::cell::Cell;
use crate::table::TableName;

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) table: TableName,
    pub(super) action: Action,
    /// Those of the primary key come first.
    pub(super) fields: Vec<Field>,
    pub(super) keys: usize,
}

impl Layout {
    pub(super) fn new(
        settings: &Settings,
        record: &ConnectRecord,
        action: Action,
    ) -> Result<Layout, DataError> {
        let table = settings.table(&record.topic)?;
        if action == Action::Truncate {
            return Ok(Layout { table, action, fields: Vec::new(), keys: 0 });
        }
        let is_delete = action == Action::Delete;
        if is_delete && !settings.deletes {
            return Err(DataError::new(format!(
                "the record has no value; set {DELETE} to true if it is to delete its row"
            )));
        }
        let mut fields = key_fields(settings, record)?;
        let keys = fields.len();
        let string = record.value.schema.as_ref().filter(|schema| schema.type_() == Type::String);
        if let Some((schema, column)) = string.zip(settings.string_column.as_ref())
            && !is_delete
        {
            fields.push(Field::new(settings, column, schema, FieldSource::WholeValue)?);
        } else if !is_delete {
            for (index, field) in
                require_struct("value", record.value.schema.as_ref())?.fields().iter().enumerate()
            {
                let is_selected =
                    settings.whitelist.is_empty() || settings.whitelist.contains(&field.name);
                let is_key = || {
                    settings
                        .name(&field.name)
                        .is_ok_and(|name| fields[..keys].iter().any(|key| key.name == name))
                };
                if is_selected && !is_key() {
                    fields.push(Field::new(
                        settings,
                        &field.name,
                        &field.schema,
                        FieldSource::InValue(index),
                    )?);
                }
            }
        }
        if fields.len() == if action == Action::Update { keys } else { 0 } {
            return Err(DataError::new(format!(
                "the record has no field to write; see {} and {}",
                settings.key(WHITELIST),
                settings.key(PK_FIELDS)
            )));
        }
        Ok(Layout { table, action, fields, keys })
    }

    pub(super) fn fields_except(&self, indexes: &[usize]) -> impl Iterator<Item = &Field> {
        let fields = self.fields.iter().enumerate();
        fields.filter(|(index, _)| !indexes.contains(index)).map(|(_, field)| field)
    }

    /// Rejects two fields that map to one column.
    pub(super) fn check_names(&self) -> Result<(), DataError> {
        let mut names = HashSet::new();
        match self.fields.iter().find(|field| !names.insert(&field.name)) {
            Some(field) => {
                Err(DataError::new(format!("two fields are for the column {}", field.name)))
            }
            None => Ok(()),
        }
    }

    /// Returns one cell for each field, except those at the indexes in `unavailable`.
    pub(super) fn row(
        &self,
        settings: &Settings,
        record: &SinkRecord,
        unavailable: &[usize],
    ) -> Result<Vec<Cell>, DataError> {
        let mut row = Vec::with_capacity(self.fields.len());
        for field in self.fields_except(unavailable) {
            row.push(field.cell(settings, record)?);
        }
        match row[..self.keys].iter().position(|cell| *cell == Cell::Null) {
            Some(index) => {
                Err(DataError::new(format!("the key's field {} is null", self.fields[index].name)))
            }
            None => Ok(row),
        }
    }
}

fn key_fields(settings: &Settings, record: &ConnectRecord) -> Result<Vec<Field>, DataError> {
    let names = &settings.key_fields;
    match (settings.key_mode, &record.key.schema) {
        (KeyMode::None, _) => Ok(Vec::new()),
        (KeyMode::Kafka, _) => {
            let parts = [
                (Schema::string(), FieldSource::Topic),
                (Schema::int32(), FieldSource::Partition),
                (Schema::int64(), FieldSource::Offset),
            ];
            names
                .iter()
                .zip(parts)
                .map(|(name, (schema, source))| Field::new(settings, name, &schema, source))
                .collect()
        }
        (KeyMode::RecordKey, Some(schema)) if schema.type_().is_primitive() => match &names[..] {
            [name] => Ok(vec![Field::new(settings, name, schema, FieldSource::WholeKey)?]),
            _ => Err(DataError::new(format!(
                "the key is a {}, so {} must name one column for it",
                schema.type_(),
                settings.key(PK_FIELDS)
            ))),
        },
        (KeyMode::RecordKey, schema) => {
            struct_key_fields(settings, "key", schema.as_ref(), FieldSource::InKey)
        }
        (KeyMode::RecordValue, _) => {
            struct_key_fields(settings, "value", record.value.schema.as_ref(), FieldSource::InValue)
        }
    }
}

/// The fields of the key or value that make the primary key.
fn struct_key_fields(
    settings: &Settings,
    part: &str,
    schema: Option<&Schema>,
    source: fn(usize) -> FieldSource,
) -> Result<Vec<Field>, DataError> {
    let schema = require_struct(part, schema)?;
    let all_names = || schema.fields().iter().map(|field| field.name.clone()).collect();
    let names: Vec<String> =
        if settings.key_fields.is_empty() { all_names() } else { settings.key_fields.clone() };
    let member = |name: &String| match schema.field(name) {
        Some((index, schema)) => Field::new(settings, name, schema, source(index)),
        None => Err(DataError::new(format!(
            "the {part} has no field {name}; see {} and {}",
            settings.key(PK_MODE),
            settings.key(PK_FIELDS)
        ))),
    };
    names.iter().map(member).collect()
}

fn require_struct<'a>(part: &str, schema: Option<&'a Schema>) -> Result<&'a Schema, DataError> {
    schema
        .filter(|schema| schema.type_() == Type::Struct && !schema.fields().is_empty())
        .ok_or_else(|| {
            DataError::new(format!(
                "the record's {part} is not a struct with a schema; use a converter that provides \
             schemas, such as Avro, or JSON with schemas.enable"
            ))
        })
}
