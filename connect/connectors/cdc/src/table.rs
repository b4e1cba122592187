//! A table's topic and schemas, which are built once, and its records.

mod definition;
mod nulls;

use connect_api::{ConnectRecord, DataError, Schema, SchemaAndValue, SchemaBuilder, Struct, Value};
use protocol::Str;

pub(crate) use self::definition::{Column, Definition};
use self::definition::{adjusted, check_names, key_columns};
use crate::envelope::{Envelope, Operation, Origin, structure};
use crate::error::Failure;
use crate::selection::TableName;
use crate::settings::{Settings, is_legal_in_topic};

#[derive(Debug)]
pub(crate) struct Table {
    definition: Definition,
    topic: Str,
    /// Indexes of columns.
    key: Vec<usize>,
    key_schema: Schema,
    /// Whether each column is included in the record value.
    is_shown: Vec<bool>,
    row_schema: Schema,
    envelope: Envelope,
    /// Required columns made optional after a null was seen.
    relaxed: Vec<usize>,
}

impl Table {
    pub(crate) fn new(settings: &Settings, definition: Definition) -> Result<Table, Failure> {
        let Definition { name, columns, .. } = &definition;
        let parts = [&*settings.prefix, &name.namespace, &name.name];
        let topic = parts.join(&settings.delimiter).replace(|c| !is_legal_in_topic(c), "_");
        let named = |last: &str| {
            let whole = format!("{}.{last}", parts.join("."));
            let parts = whole.split('.').map(|part| adjusted(part, settings.avro_schema_names));
            parts.collect::<Vec<_>>().join(".")
        };
        let with = |fields: SchemaBuilder, column: &Column| match column.field_schema() {
            Some(schema) => fields.field(adjusted(&column.name, settings.avro_field_names), schema),
            None => fields,
        };
        let key = key_columns(settings, &definition)?;
        let key_schema =
            key.iter().map(|index| &columns[*index]).fold(SchemaBuilder::structure(), with);
        let is_shown = columns.iter().map(|column| {
            Ok(column.schema.is_some() && settings.selection.has_column(name, &column.name)?)
        });
        let is_shown = is_shown.collect::<Result<Vec<bool>, Failure>>()?;
        let shown = columns.iter().zip(&is_shown).filter_map(|(column, is)| is.then_some(column));
        let row_schema =
            shown.fold(SchemaBuilder::structure(), with).name(named("Value")).optional().build();
        check_names(name, &row_schema)?;
        let (key_schema, envelope) = (
            key_schema.name(named("Key")).build(),
            Envelope::new(settings, name, named("Envelope"), &row_schema),
        );
        Ok(Table {
            definition,
            topic: topic.into(),
            key,
            key_schema,
            is_shown,
            row_schema,
            envelope,
            relaxed: Vec::new(),
        })
    }

    pub(crate) fn name(&self) -> &TableName {
        &self.definition.name
    }

    pub(crate) fn key(&self) -> &[usize] {
        &self.key
    }

    /// Returns whether records use the column. Unused columns are null in rows.
    pub(crate) fn needs(&self, column: usize) -> bool {
        self.is_shown[column] || self.key.contains(&column)
    }

    pub(crate) fn unreadable(&self, column: usize) -> Failure {
        let (table, column) = (self.name(), &self.definition.columns[column].name);
        Failure::Fatal(format!(
            "a value of {table}.{column} cannot be converted; leave the column out with column.exclude.list"
        ))
    }

    pub(crate) fn has_same_key(&self, one: &[Value], other: &[Value]) -> bool {
        self.key.iter().all(|index| one[*index] == other[*index])
    }

    pub(crate) fn record(
        &self,
        operation: Operation,
        before: Option<Vec<Value>>,
        after: Option<Vec<Value>>,
        origin: &Origin<'_>,
    ) -> Result<ConnectRecord, DataError> {
        let key = match after.as_ref().or(before.as_ref()) {
            Some(row) if !self.key.is_empty() => structure(
                &self.key_schema,
                self.key.iter().map(|index| row[*index].clone()).collect(),
            )?,
            _ => SchemaAndValue::NULL,
        };
        let value =
            self.envelope.wrap(operation, [self.image(before)?, self.image(after)?], origin)?;
        Ok(ConnectRecord { topic: self.topic.clone(), key, value, ..ConnectRecord::default() })
    }

    fn image(&self, row: Option<Vec<Value>>) -> Result<Value, DataError> {
        let Some(mut row) = row else { return Ok(Value::Null) };
        if row.len() != self.row_schema.fields().len() {
            let mut is_shown = self.is_shown.iter();
            row.retain(|_| is_shown.next() == Some(&true));
        }
        Struct::new(self.row_schema.clone(), row).map(Value::Struct)
    }
}
