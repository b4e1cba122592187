//! Table definitions as reported by a database.

use std::collections::HashSet;

use connect_api::{Schema, SchemaBuilder, Value};

use crate::error::Failure;
use crate::selection::TableName;
use crate::settings::Settings;

#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    /// `None` for an omitted type.
    pub(crate) schema: Option<SchemaBuilder>,
    pub(crate) is_required: bool,
    /// Exposed only for required columns, because converters replace null with the default.
    pub(crate) default: Option<Value>,
}

#[derive(Clone, Debug)]
pub(crate) struct Definition {
    pub(crate) name: TableName,
    pub(crate) columns: Vec<Column>,
    /// The names of the primary key's columns, in its order.
    pub(crate) key: Vec<String>,
}

impl Column {
    pub(crate) fn field_schema(&self) -> Option<Schema> {
        let schema = self.schema.clone()?;
        Some(match &self.default {
            _ if !self.is_required => schema.optional().build(),
            Some(default) => schema.default_value(default.clone()).build(),
            None => schema.build(),
        })
    }
}

pub(super) fn key_columns(settings: &Settings, table: &Definition) -> Result<Vec<usize>, Failure> {
    let names = settings.selection.key(&table.name)?.unwrap_or(&table.key);
    let index = |name: &String| {
        let find = |same: fn(&str, &str) -> bool| {
            table.columns.iter().position(|column| same(&column.name, name))
        };
        let found = find(|a, b| a == b).or_else(|| find(str::eq_ignore_ascii_case));
        found.filter(|index| table.columns[*index].schema.is_some()).ok_or_else(|| {
            Failure::Fatal(format!("the key of {} has the column {name}, which is missing or has a type that is not known", table.name))
        })
    };
    names.iter().map(index).collect()
}

/// A converter would write only one of two fields with the same name.
pub(super) fn check_names(table: &TableName, row: &Schema) -> Result<(), Failure> {
    let mut names = HashSet::new();
    match row.fields().iter().find(|field| !names.insert(&field.name)) {
        Some(field) => Err(Failure::Fatal(format!(
            "field.name.adjustment.mode gives two columns of {table} the name {}; leave one out with column.exclude.list",
            field.name
        ))),
        None => Ok(()),
    }
}

pub(super) fn adjusted(name: &str, for_avro: bool) -> String {
    if !for_avro {
        return name.to_owned();
    }
    let lead = if name.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
    format!("{lead}{}", name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_colliding_column_names() {
        let table = TableName { namespace: "shop".into(), name: "t".into() };
        let row = |names: [&str; 2]| {
            let with = |row: SchemaBuilder, name| row.field(adjusted(name, true), Schema::string());
            names.into_iter().fold(SchemaBuilder::structure(), with).build()
        };
        assert_eq!(check_names(&table, &row(["čas", "pas"])), Ok(()));
        assert!(check_names(&table, &row(["čas", "řas"])).unwrap_err().to_string().contains("_as"));
    }
}
