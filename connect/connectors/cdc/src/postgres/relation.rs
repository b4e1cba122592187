//! Converts a captured table's tuples to rows and changes.

use std::sync::Arc;

use bytes::Bytes;
use connect_api::{Type, Value, data_problem};
use connect_databases::placeholder::Placeholder;

use super::Options;
use super::catalog::TableDetails;
use super::pgoutput::{Datum, Relation};
use super::types::{Decoder, Mapper, source_type};
use crate::error::CdcError;
use crate::mapping::zero;
use crate::output::Change;
use crate::settings::Settings;
use crate::table::{Column, Definition, Table};

#[derive(Debug)]
pub(super) struct CapturedTable {
    pub(super) table: Arc<Table>,
    /// `None` for excluded columns.
    readers: Vec<Option<Reader>>,
}

#[derive(Debug)]
struct Reader {
    decoder: Decoder,
    /// Placeholder, if old rows lack the column.
    blank: Option<Value>,
    placeholder: Value,
    /// The name of a column without a placeholder, until that has been logged.
    pending_warning: Option<String>,
}

impl CapturedTable {
    pub(super) fn new(
        settings: &Settings,
        options: &Options,
        relation: &Relation,
        details: &TableDetails,
        key: Vec<String>,
    ) -> Result<CapturedTable, CdcError> {
        let mapper = Mapper { modes: settings.modes, options, types: &details.types };
        let mut columns = Vec::new();
        let mut readers = Vec::new();
        let placeholders = Placeholder::new(&options.placeholder);
        let key_names = settings.selection.key(&relation.name)?.unwrap_or(&key);
        for attribute in &relation.columns {
            let constraints = details.constraints.get(&attribute.name);
            let expression = constraints.map_or("", |constraints| &constraints.default);
            let map = |is_required| mapper.map(attribute.type_id, attribute.modifier, is_required);
            // A registry accepts a new field only if it has a default or is optional. Kafka's
            // converters reject the default of a struct, so a struct becomes optional instead.
            let is_key =
                key_names.iter().chain(&key).any(|name| name.eq_ignore_ascii_case(&attribute.name));
            let is_struct =
                map(true).is_some_and(|(schema, _)| schema.build().type_() == Type::Struct);
            let is_required = constraints.is_some_and(|constraints| constraints.is_required)
                && (is_key || !is_struct || expression.is_empty());
            let (schema, decoder) = map(is_required).unzip();
            let type_name = details.type_names.get(&attribute.type_id).map_or("", |name| name);
            if schema.is_none() && settings.selection.has_column(&relation.name, &attribute.name)? {
                let column = format!("{}.{}", relation.name, attribute.name);
                let message = format!(
                    "omitting a column of the unknown type {type_name}; set \
                     include.unknown.datatypes=true to capture it, or exclude it"
                );
                data_problem::report("FieldDropped", &column, message);
            }
            let source_type = source_type(type_name, attribute.modifier, expression);
            let mut column = Column {
                name: attribute.name.clone(),
                schema,
                is_required,
                default: None,
                source_type,
            };
            readers.push(decoder.zip(column.field_schema()).map(|(decoder, schema)| {
                if is_required
                    && !expression.is_empty()
                    && (schema.type_().is_primitive() || !is_key)
                {
                    let constant = super::text::constant(expression)
                        .and_then(|text| decoder.value(text.into()));
                    column.default =
                        Some(constant.filter(is_valid_default).unwrap_or_else(|| zero(&schema)));
                }
                let blank = (!attribute.is_identity)
                    .then(|| column.default.clone().unwrap_or_else(|| zero(&schema)));
                let placeholder = decoder.placeholder(&placeholders);
                let pending_warning = placeholder.is_null().then(|| attribute.name.clone());
                Reader { decoder, blank, placeholder, pending_warning }
            }));
            columns.push(column);
        }
        let table = Table::new(settings, Definition { name: relation.name.clone(), columns, key })?;
        let readers = readers
            .into_iter()
            .enumerate()
            .map(|(index, reader)| reader.filter(|_| table.needs(index)))
            .collect();
        Ok(CapturedTable { table: Arc::new(table), readers })
    }

    pub(super) fn value(&self, column: usize, text: Bytes) -> Result<Value, CdcError> {
        let Some(reader) = &self.readers[column] else { return Ok(Value::Null) };
        if reader.decoder.replaces_with_null(&text) {
            self.table.report_altered(
                column,
                "a numeric NaN or infinity is written as null; correct the values, or set \
                 decimal.handling.mode to string or double",
            );
        }
        reader.decoder.value(text).ok_or_else(|| self.table.decode_error(column))
    }

    pub(super) fn change(
        &mut self,
        settings: &Settings,
        old: Option<Vec<Datum>>,
        new: Option<Vec<Datum>>,
    ) -> Result<Change, CdcError> {
        let is_insert = old.is_none();
        let mut before =
            old.filter(|old| !old.is_empty()).map(|old| self.row(old, None)).transpose()?;
        let unsent = self.unsent(new.as_deref().unwrap_or_default(), before.is_some());
        self.report_nulls(&unsent);
        let mut after = new.map(|new| self.row(new, before.as_deref())).transpose()?;
        if let Some(before) = &mut before {
            self.fill_missing_columns(before, after.as_deref())?;
        }
        let mut rows = [&mut before, &mut after].map(|row| row.as_deref_mut().unwrap_or_default());
        Table::allow_nulls(&mut self.table, settings, &mut rows)?;
        match (before, after) {
            (_, Some(after)) if is_insert => Ok(Change::Insert(after)),
            (before, Some(after)) => Ok(Change::Update { before, after, unsent }),
            (before, None) => {
                before.map(Change::Delete).ok_or_else(|| CdcError::malformed("a delete"))
            }
        }
    }

    /// Returns the columns for which [`Self::row`] uses a placeholder.
    fn unsent(&self, tuple: &[Datum], has_old: bool) -> Vec<usize> {
        let columns = tuple.iter().zip(&self.readers).enumerate();
        let unsent = columns.filter(|(_, column)| {
            matches!(column, (Datum::Unchanged, Some(reader)) if !has_old || reader.blank.is_some())
        });
        unsent.map(|(index, _)| index).collect()
    }

    fn report_nulls(&mut self, unsent: &[usize]) {
        for column in
            unsent.iter().filter_map(|index| self.readers[*index].as_mut()?.pending_warning.take())
        {
            data_problem::report(
                "ValueUnavailable",
                &format!("{}.{column}", self.table.name()),
                "an unchanged large value is written as null, because its type has no placeholder; \
                 set REPLICA IDENTITY FULL on the table",
            );
        }
    }

    fn row(&self, tuple: Vec<Datum>, old: Option<&[Value]>) -> Result<Vec<Value>, CdcError> {
        if tuple.len() != self.readers.len() {
            return Err(CdcError::malformed("a row"));
        }
        let mut row = Vec::with_capacity(tuple.len());
        for (index, datum) in tuple.into_iter().enumerate() {
            row.push(match (datum, &self.readers[index], old) {
                (Datum::Text(text), ..) => self.value(index, text)?,
                (Datum::Unchanged, Some(Reader { blank: None, .. }), Some(old)) => {
                    old[index].clone()
                }
                (Datum::Unchanged, Some(reader), _) => reader.placeholder.clone(),
                _ => Value::Null,
            });
        }
        Ok(row)
    }

    /// An old row has only the columns of the replica identity.
    fn fill_missing_columns(
        &self,
        before: &mut [Value],
        after: Option<&[Value]>,
    ) -> Result<(), CdcError> {
        for (index, reader) in self.readers.iter().enumerate() {
            let Some(Reader { blank: Some(blank), .. }) = reader else { continue };
            before[index] = match after {
                _ if !self.table.key().contains(&index) => blank.clone(),
                Some(after) => after[index].clone(),
                None => {
                    return Err(CdcError::Fatal(format!(
                        "a delete from {} lacks a column of its key; columns of message.key.columns must be in the table's REPLICA IDENTITY",
                        self.table.name()
                    )));
                }
            };
        }
        Ok(())
    }
}

/// Avro and JSON schemas cannot express a default that is not finite.
fn is_valid_default(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Float32(number) => number.is_finite(),
        Value::Float64(number) => number.is_finite(),
        Value::Array(items) => items.iter().all(is_valid_default),
        _ => true,
    }
}
