//! A table's topic and schemas, which are built once, and its records.

mod definition;
mod nulls;
pub(crate) mod rules;

use connect_api::{
    ConnectRecord, DataError, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value,
    data_problem,
};
use protocol::Str;

pub(crate) use self::definition::{Column, Definition, SourceType};
use self::definition::{adjust_name, check_names, key_columns};
use self::rules::Rewrite;
use crate::envelope::{Envelope, Operation, Origin, build_struct};
use crate::error::CdcError;
use crate::selection::TableName;
use crate::settings::{DatabaseKind, Settings};

#[derive(Debug)]
pub(crate) struct Table {
    definition: Definition,
    topic: Str,
    /// Indexes of columns.
    key: Vec<usize>,
    key_schema: Schema,
    /// Whether each column is included in the record value.
    is_included: Vec<bool>,
    row_schema: Schema,
    envelope: Envelope,
    /// Required columns made optional after a null was seen.
    made_optional: Vec<usize>,
    /// Keyed by the index in `row_schema`.
    rewrites: Vec<(usize, Rewrite)>,
    /// The columns that identify a row: the primary key if it is decoded, or else the record key.
    identity: Vec<usize>,
    identity_columns: Vec<(String, Type)>,
    has_signals: bool,
    /// False for a signal table that the filters exclude.
    is_captured: bool,
}

impl Table {
    pub(crate) fn new(settings: &Settings, definition: Definition) -> Result<Table, CdcError> {
        let Definition { name, columns, .. } = &definition;
        let parts = [&*settings.prefix, &name.namespace, &name.name];
        let topic = settings.topic(name);
        let schema_name = |last: &str| {
            let full_name = format!("{}.{last}", parts.join("."));
            let parts =
                full_name.split('.').map(|part| adjust_name(part, settings.avro_schema_names));
            parts.collect::<Vec<_>>().join(".")
        };
        let add_field = |fields: SchemaBuilder, column: &Column| match column.field_schema() {
            Some(schema) => {
                fields.field(adjust_name(&column.name, settings.avro_field_names), schema)
            }
            None => fields,
        };
        let key = key_columns(settings, &definition)?;
        let key_schema = key.iter().fold(SchemaBuilder::structure(), |fields, index| {
            let mut column = columns[*index].clone();
            // MySQL keys have never had defaults. Adding one would change the serialized keys,
            // and so their partitions.
            column.default.take_if(|_| settings.database_kind != DatabaseKind::Postgres);
            add_field(fields, &column)
        });
        let is_included = columns.iter().map(|column| {
            Ok(column.schema.is_some() && settings.selection.has_column(name, &column.name)?)
        });
        let is_included = is_included.collect::<Result<Vec<bool>, CdcError>>()?;
        let included = columns
            .iter()
            .zip(&is_included)
            .filter_map(|(column, is_kept)| is_kept.then_some(column));
        let mut fields = SchemaBuilder::structure();
        let mut rewrites = Vec::new();
        for (index, mut column) in included.cloned().enumerate() {
            rewrites
                .extend(rules::apply(settings, name, &mut column)?.map(|rewrite| (index, rewrite)));
            fields = add_field(fields, &column);
        }
        let row_schema = fields.name(schema_name("Value")).optional().build();
        if row_schema.fields().is_empty()
            && !columns.is_empty()
            && settings.selection.has_table(name)?
        {
            tracing::warn!(table = %name, "column.include.list or column.exclude.list leaves the table without columns");
        }
        check_names(name, &row_schema)?;
        let key_schema = key_schema.name(schema_name("Key")).build();
        let envelope = Envelope::new(settings, name, schema_name("Envelope"), &row_schema);
        let is_decoded = |index: &usize| is_included[*index] || key.contains(index);
        let identity = definition.primary_key().filter(|primary| primary.iter().all(is_decoded));
        let identity = identity.unwrap_or_else(|| key.clone());
        let describe = |index: &usize| {
            Some((columns[*index].name.clone(), columns[*index].field_schema()?.type_()))
        };
        Ok(Table {
            identity_columns: identity.iter().filter_map(describe).collect(),
            identity,
            rewrites,
            has_signals: settings.selection.is_signal_table(name),
            is_captured: settings.selection.has_table(name)?,
            definition,
            topic: topic.into(),
            key,
            key_schema,
            is_included,
            row_schema,
            envelope,
            made_optional: Vec::new(),
        })
    }

    pub(crate) fn name(&self) -> &TableName {
        &self.definition.name
    }

    pub(crate) fn topic(&self) -> &Str {
        &self.topic
    }

    pub(crate) fn key(&self) -> &[usize] {
        &self.key
    }

    pub(crate) fn row_schema(&self) -> &Schema {
        &self.row_schema
    }

    pub(crate) fn has_signals(&self) -> bool {
        self.has_signals
    }

    pub(crate) fn is_captured(&self) -> bool {
        self.is_captured
    }

    /// Returns text that is equal for all versions of a row, or `None` if the table has no key.
    pub(crate) fn identity(&self, row: &[Value]) -> Option<String> {
        let values: Vec<_> = self.identity.iter().map(|index| &row[*index]).collect();
        (!values.is_empty()).then(|| format!("{values:?}"))
    }

    pub(crate) fn identity_columns(&self) -> &[(String, Type)] {
        &self.identity_columns
    }

    /// Returns the columns by which to read the table in ranges. No range includes null.
    pub(crate) fn sort_key(&self, surrogate: Option<&str>) -> Option<Vec<usize>> {
        let table = &self.definition;
        let surrogate = surrogate.and_then(|name| table.column(name)).map(|index| vec![index]);
        let is_usable = |key: &Vec<usize>| {
            !key.is_empty() && key.iter().all(|index| table.columns[*index].is_required)
        };
        [surrogate, table.primary_key(), Some(self.key.clone())]
            .into_iter()
            .flatten()
            .find(is_usable)
    }

    /// Returns whether records use the column. Unused columns are null in rows.
    pub(crate) fn needs(&self, column: usize) -> bool {
        self.is_included[column] || self.key.contains(&column) || self.has_signals
    }

    /// Returns the name of a column's field, if record values include it.
    pub(crate) fn field_name(&self, column: usize) -> Option<&str> {
        let index = self.is_included[..column].iter().filter(|is_included| **is_included).count();
        self.is_included[column].then(|| &*self.row_schema.fields()[index].name)
    }

    /// Returns the name of a column, qualified with that of the table.
    fn column_name(&self, column: usize) -> String {
        format!("{}.{}", self.name(), self.definition.columns[column].name)
    }

    /// Reports that records have another value than the column. `problem` ends with the remedy.
    pub(crate) fn report_altered(&self, column: usize, problem: &str) {
        if !self.is_captured {
            return;
        }
        let repair = if self.key.contains(&column) {
            "clear the table's copies and signal a snapshot"
        } else {
            "signal a snapshot"
        };
        let name = self.column_name(column);
        data_problem::report(
            "ValueAltered",
            &name,
            format_args!("{name}: {problem}, then {repair}"),
        );
    }

    pub(crate) fn decode_error(&self, column: usize) -> CdcError {
        let column = self.column_name(column);
        CdcError::Fatal(format!(
            "a value of {column} cannot be converted; leave the column out with column.exclude.list"
        ))
    }

    pub(crate) fn has_same_key(&self, a: &[Value], b: &[Value]) -> bool {
        self.key.iter().all(|index| a[*index] == b[*index])
    }

    pub(crate) fn record_key(&self, row: &[Value]) -> Result<SchemaAndValue, DataError> {
        build_struct(&self.key_schema, self.key.iter().map(|index| row[*index].clone()).collect())
    }

    pub(crate) fn record(
        &self,
        operation: Operation,
        [before, after]: [Option<Vec<Value>>; 2],
        origin: &Origin<'_>,
        transaction: Value,
    ) -> Result<ConnectRecord, DataError> {
        let key = match after.as_ref().or(before.as_ref()) {
            Some(row) if !self.key.is_empty() => self.record_key(row)?,
            _ => SchemaAndValue::NULL,
        };
        let value = self.envelope.wrap(
            operation,
            [self.image(before)?, self.image(after)?],
            origin,
            transaction,
        )?;
        Ok(ConnectRecord { topic: self.topic.clone(), key, value, ..ConnectRecord::default() })
    }

    fn image(&self, row: Option<Vec<Value>>) -> Result<Value, DataError> {
        let Some(mut row) = row else { return Ok(Value::Null) };
        if row.len() != self.row_schema.fields().len() {
            let mut is_included = self.is_included.iter();
            row.retain(|_| is_included.next() == Some(&true));
        }
        for (index, rewrite) in &self.rewrites {
            rewrite.apply(&mut row[*index])?;
        }
        Struct::new(self.row_schema.clone(), row).map(Value::Struct)
    }
}
