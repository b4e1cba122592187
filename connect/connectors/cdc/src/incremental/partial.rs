//! Rows whose updates lacked unchanged large (TOAST) values.

use connect_api::{Schema, Value};

use crate::table::Table;

/// The latest version of a row, except for the columns that no update in the window has sent.
#[derive(Debug)]
pub(super) struct PartialRow {
    schema: Schema,
    values: Vec<Value>,
    unsent: Vec<usize>,
}

impl PartialRow {
    pub(super) fn new(table: &Table, values: &[Value], unsent: Vec<usize>) -> PartialRow {
        PartialRow { schema: table.row_schema().clone(), values: values.to_vec(), unsent }
    }

    /// Fills unsent columns from an earlier version. Returns `None` if the table was altered.
    pub(super) fn merge(mut self, mut earlier: PartialRow) -> Option<PartialRow> {
        if self.schema != earlier.schema || self.values.len() != earlier.values.len() {
            return None;
        }
        for column in self.unsent.extract_if(.., |column| !earlier.unsent.contains(column)) {
            self.values[column] = std::mem::take(&mut earlier.values[column]);
        }
        Some(self)
    }

    /// Fills the remaining columns from the chunk's row. They were constant during the window.
    pub(super) fn complete(self, table: &Table, chunk_row: &[Value]) -> Option<Vec<Value>> {
        Some(self.merge(PartialRow::new(table, chunk_row, Vec::new()))?.values)
    }
}
