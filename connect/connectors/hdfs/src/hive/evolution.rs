//! Table schema evolution, without I/O.

use serde_json::Value as Json;

use super::avro;
use super::columns::Columns;
use super::table::{AVRO_SCHEMA, PARAMETERS, STORAGE, Table};
use super::thrift::Struct;

impl Table<'_> {
    /// `table` with the columns that it has had before, and with those of `file`.
    ///
    /// # Errors
    /// If queries could not read the file. The text completes a sentence about the table.
    pub(super) fn evolved(
        &self,
        mut table: Struct,
        earlier: &[Columns],
        file: &Columns,
    ) -> Result<Struct, String> {
        for columns in earlier.iter().chain([file]) {
            let storage = columns.added_to(table.child(STORAGE), self.partition_columns);
            table = table.with(STORAGE, storage);
            if let Some(schema) = columns.avro.as_ref().filter(|_| self.is_avro) {
                let merged = self.with_avro_schema(table, schema);
                table =
                    merged.ok_or("or a file has an Avro schema that is not that of a record")?;
            }
        }
        match Columns::of_table(&table).conflict(file) {
            Some(conflict) => Err(format!(
                "{conflict}; convert the field with a transformation such as Cast, or choose another topics.dir and hive.table.name"
            )),
            None => Ok(table),
        }
    }

    fn with_avro_schema(&self, table: Struct, file: &str) -> Option<Struct> {
        let old = table.entry(PARAMETERS, AVRO_SCHEMA);
        let is_in_dir_name = |field: &str| self.partition_columns.contains(&field.to_lowercase());
        let merged = avro::merged(old, file, is_in_dir_name)?;
        if old.and_then(|old| serde_json::from_str::<Json>(old).ok()).as_ref() == Some(&merged) {
            return Some(table);
        }
        Some(table.with_entry(PARAMETERS, AVRO_SCHEMA, &merged.to_string()))
    }
}
