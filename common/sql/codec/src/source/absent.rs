//! Warns about columns that no record has a field for, which are probably misspelt.
//!
//! Such a row cannot fail, because a valid record can omit `address2` and have `address1`.
//!
//! Also warns about a column that the schema of the records no longer has. In change events, that
//! is a data problem, as is a new column for which the database has values in the earlier rows.
//! Other topics can have several producers with different schemas.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use connect_api::Schema;
use sql_types::{Datum, Field};

use super::payload::Payload;
use crate::connect::fields;

/// The number of rows after which a column is reported even if no field has a similar name.
const MAX_ROWS: usize = 1024;

/// The columns that have had no field so far. Each task has a clone.
#[derive(Clone, Debug)]
pub(super) struct AbsentColumns {
    relation: String,
    columns: Vec<AbsentColumn>,
    rows: usize,
    /// The columns that are read. Each is settled by a warning that it has left the schema.
    watched: Vec<AbsentColumn>,
    /// The schema of the last record that had one, by partition.
    schemas: BTreeMap<i32, Schema>,
    has_events: bool,
    /// The columns that some change events wrongly lack, until they are reported.
    missing: Vec<String>,
    /// For a query, the undeclared fields of the last sampled row. Nothing is then logged, and the
    /// query asks for the warnings when it has read all rows.
    unread: Option<Vec<String>>,
}

#[derive(Clone, Debug)]
struct AbsentColumn {
    name: String,
    slot: usize,
    /// Whether any task has found the field or has logged the warning.
    is_settled: Arc<AtomicBool>,
}

impl AbsentColumns {
    pub(super) fn new<'a>(
        relation: &str,
        read: impl Iterator<Item = (&'a Field, usize)>,
        has_events: bool,
    ) -> Self {
        let columns = read.map(|(column, slot)| AbsentColumn {
            name: column.name.clone(),
            slot,
            is_settled: Arc::default(),
        });
        let columns: Vec<_> = columns.collect();
        let watched = (columns.iter())
            .map(|column| AbsentColumn { is_settled: Arc::default(), ..column.clone() })
            .collect();
        Self {
            relation: relation.to_owned(),
            columns,
            rows: 0,
            watched,
            schemas: BTreeMap::new(),
            has_events,
            missing: Vec::new(),
            unread: None,
        }
    }

    pub(super) fn defer(&mut self) {
        self.watched.clear();
        self.unread = Some(Vec::new());
    }

    /// Returns a warning for each column that no row has had a field for. A few rows of a larger
    /// input can all omit an optional field, so they only reveal misspellings.
    pub(super) fn finish(&mut self, is_whole_input: bool) -> Vec<String> {
        if self.rows == 0 {
            return Vec::new();
        }
        let unread = self.unread.clone().unwrap_or_default();
        self.report(&unread, is_whole_input || self.rows >= MAX_ROWS)
    }

    pub(super) fn take_missing(&mut self) -> Vec<String> {
        std::mem::take(&mut self.missing)
    }

    /// Takes note of a row that was read from `payload`. `declared` has all columns with a field.
    #[inline]
    pub(super) fn observe(
        &mut self,
        partition: i32,
        payload: &Payload<'_>,
        declared: &[Field],
        row: &[Option<Datum>],
    ) {
        if !self.columns.is_empty() {
            log(self.update(payload, declared, row));
        }
        if let Payload::Json(_, Some(schema)) | Payload::Connect(_, Some(schema)) = payload
            && self.schemas.get(&partition) != Some(schema)
        {
            log(self.change_schema(partition, schema, row));
        }
    }

    /// Returns a warning for each column that only the previous schema has a field for.
    #[cold]
    fn change_schema(
        &mut self,
        partition: i32,
        schema: &Schema,
        row: &[Option<Datum>],
    ) -> Vec<String> {
        let Some(previous) = self.schemas.insert(partition, schema.clone()) else {
            return Vec::new();
        };
        let mut warnings = Vec::new();
        for AbsentColumn { name, slot, is_settled } in &self.watched {
            let is_removed = row[*slot].is_none()
                && find_field(&previous, name).is_some()
                && find_field(schema, name).is_none();
            if self.has_events && (is_removed || is_added_with_values(name, &previous, schema)) {
                self.missing.push(name.clone());
            } else if is_removed && !is_settled.swap(true, Ordering::Relaxed) {
                warnings.push(format!(
                    "column \"{name}\" of \"{}\" is null, because the schema of the records no \
                     longer has such a field; if it was renamed or dropped, edit the SQL",
                    self.relation
                ));
            }
        }
        warnings
    }

    /// Returns the warnings that are due after this row.
    #[cold]
    fn update(
        &mut self,
        payload: &Payload<'_>,
        declared: &[Field],
        row: &[Option<Datum>],
    ) -> Vec<String> {
        self.rows += 1;
        self.columns.retain(|column| {
            if row[column.slot].is_some() {
                column.is_settled.store(true, Ordering::Relaxed);
            }
            !column.is_settled.load(Ordering::Relaxed)
        });
        // Comparing names is slow, so only a sample of the rows is searched.
        if self.columns.is_empty() || !self.rows.is_power_of_two() {
            return Vec::new();
        }
        let mut unread = payload.field_names();
        unread.retain(|name| !declared.iter().any(|it| it.name.eq_ignore_ascii_case(name)));
        if self.unread.is_some() {
            self.unread = Some(unread);
            return Vec::new();
        }
        self.report(&unread, self.rows >= MAX_ROWS)
    }

    /// Returns a warning for each column that resembles an `unread` field, or finally for all.
    fn report(&mut self, unread: &[String], is_final: bool) -> Vec<String> {
        let relation = &self.relation;
        let mut warnings = Vec::new();
        self.columns.retain(|AbsentColumn { name, is_settled, .. }| {
            let hint = match protocol::suggest::nearest(name, unread.iter().map(String::as_str)) {
                Some(field) => format!("did you mean {field:?}?"),
                None if is_final => "check its name, unless the field is optional".to_owned(),
                None => return true,
            };
            if !is_settled.swap(true, Ordering::Relaxed) {
                warnings.push(format!(
                    "column \"{name}\" of \"{relation}\" is null, because no record has had \
                     such a field so far; {hint}"
                ));
            }
            false
        });
        warnings
    }
}

/// Reports the columns of an input that has fewer than [`MAX_ROWS`] rows when its task closes.
impl Drop for AbsentColumns {
    fn drop(&mut self) {
        if self.unread.is_none() {
            log(self.finish(true));
        }
    }
}

fn find_field<'a>(schema: &'a Schema, name: &str) -> Option<&'a Schema> {
    let mut fields = fields(schema).map(|(_, field)| field);
    fields.find(|field| field.name.eq_ignore_ascii_case(name)).map(|field| &field.schema)
}

/// Returns whether a column is new in a table's `schema`, and is probably not null in the existing
/// rows: it has a default, is required, or has replaced another column.
fn is_added_with_values(name: &str, previous: &Schema, schema: &Schema) -> bool {
    let (None, Some(added)) = (find_field(previous, name), find_field(schema, name)) else {
        return false;
    };
    added.default_value().is_some_and(|default| !default.is_null())
        || !added.is_optional()
        || fields(previous).any(|(_, field)| find_field(schema, &field.name).is_none())
}

fn log(warnings: Vec<String>) {
    for warning in warnings {
        tracing::warn!("{warning}");
    }
}

#[cfg(test)]
mod tests {
    use connect_api::{SchemaBuilder, Type as Physical, Value};
    use sql_types::Type;

    use super::*;

    #[test]
    fn warns_once_about_each_column_without_a_field() {
        let declared = ["line1", "line2", "amont"].map(|name| Field::new(name, Type::Int4));
        let mut absent = AbsentColumns::new("orders", declared.iter().zip(0..), false);
        let mut other_task = absent.clone();
        let payload = Payload::Json(r#"{"line1":null,"amount":1}"#, None);
        let row = [Some(Datum::Null), None, None];

        let warnings = absent.update(&payload, &declared, &row);
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].ends_with("did you mean \"amount\"?"), "{warnings:?}");
        assert!(other_task.update(&payload, &declared, &row).is_empty());

        let later = (1..MAX_ROWS).flat_map(|_| absent.update(&payload, &declared, &row));
        let warnings: Vec<_> = later.collect();
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].starts_with("column \"line2\" of \"orders\""), "{warnings:?}");
        assert!(absent.columns.is_empty());
    }

    #[test]
    fn reports_a_column_that_leaves_the_schema() {
        let [old, new] = ["amount", "price"].map(|name| {
            let field = SchemaBuilder::new(Physical::Int32).build();
            SchemaBuilder::structure().field(name, field).build()
        });
        let declared = [Field::new("amount", Type::Int4)];
        let mut absent = AbsentColumns::new("orders", declared.iter().zip(0..), false);
        assert!(absent.change_schema(0, &new, &[None]).is_empty());
        for expected in [1, 0] {
            assert!(absent.change_schema(0, &old, &[Some(Datum::Null)]).is_empty());
            assert_eq!(absent.change_schema(0, &new, &[None]).len(), expected);
        }
        assert!(absent.take_missing().is_empty());

        let mut absent = AbsentColumns::new("orders", declared.iter().zip(0..), true);
        absent.change_schema(0, &old, &[Some(Datum::Null)]);
        absent.change_schema(1, &new, &[None]);
        assert!(absent.take_missing().is_empty());
        absent.change_schema(0, &new, &[None]);
        assert_eq!(absent.take_missing(), ["amount"]);
    }

    #[test]
    fn reports_a_new_column_that_has_values_in_earlier_rows() {
        let optional = || SchemaBuilder::new(Physical::Int32).optional();
        let old = || SchemaBuilder::structure().field("price", optional().build());
        let cases = [
            (old(), optional(), false),
            (old(), optional().default_value(Value::Int32(1)), true),
            (old(), SchemaBuilder::new(Physical::Int32), true),
            (SchemaBuilder::structure(), optional(), true),
        ];
        let declared = [Field::new("amount", Type::Int4)];
        for (others, amount, is_reported) in cases {
            let new = others.field("amount", amount.build()).build();
            let mut absent = AbsentColumns::new("orders", declared.iter().zip(0..), true);
            absent.change_schema(0, &old().build(), &[None]);
            absent.change_schema(0, &new, &[Some(Datum::Null)]);
            assert_eq!(!absent.take_missing().is_empty(), is_reported, "{new:?}");
        }
    }
}
