//! Nulls in required columns. The log may predate a `NOT NULL`, and values such as a decimal `NaN`
//! map to null.

use std::sync::Arc;

use connect_api::{Struct, Value};

use super::Table;
use crate::error::CdcError;
use crate::settings::Settings;

impl Table {
    /// Makes each column optional in which one of the rows has null.
    pub(crate) fn allow_nulls(
        table: &mut Arc<Table>,
        settings: &Settings,
        rows: &mut [&mut [Value]],
    ) -> Result<(), CdcError> {
        let nulls =
            rows.iter().flat_map(|row| row.iter().enumerate()).filter(|(_, value)| value.is_null());
        let is_required =
            |index: &usize| table.definition.columns[*index].is_required && table.needs(*index);
        let null_columns: Vec<usize> = nulls.map(|(index, _)| index).filter(is_required).collect();
        if !null_columns.is_empty() {
            let mut definition = table.definition.clone();
            null_columns.iter().for_each(|index| definition.columns[*index].is_required = false);
            let made_optional = [&table.made_optional[..], &null_columns].concat();
            *table = Arc::new(Table { made_optional, ..Table::new(settings, definition)? });
        }
        // A struct carries its schema, which has become optional too.
        for index in &table.made_optional {
            for value in rows.iter_mut().filter_map(|row| row.get_mut(*index)) {
                if let Value::Struct(inner) = value
                    && let Some(schema) = table.definition.columns[*index].field_schema()
                {
                    *inner = Struct::new(schema, inner.values().to_vec())?;
                }
            }
        }
        Ok(())
    }
}
