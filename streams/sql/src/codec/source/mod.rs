//! Turns the records of a topic into rows.
//!
//! A column takes the field with its name from the value, or else from the key, or else is null.
//! If no field has exactly that name, one that differs only in case is used. A key without fields
//! is the value of a primary key of one column.
//!
//! | Record | Rows |
//! |---|---|
//! | A value | An insertion, which in a table replaces the row with the same primary key |
//! | A tombstone, or the JSON `null` | In a table, a deletion |
//! | A value whose undeclared `__deleted` is true | In a table, a deletion |
//! | An event `c`, `r` or `u` | An insertion of `after`, and a deletion if the key has changed |
//! | An event `d` | A deletion |
//! | An event `t` | None. The task stops |
//!
//! A deletion has only the primary key and the record's metadata. The rest of `before` is not
//! used, because PostgreSQL's connector fills it with zeros unless the whole old row is logged.

mod absent;
mod change;
mod columns;
mod evolution;
mod key;
mod layout;
mod metadata;
mod payload;

use sql_incremental::{Batch, Source};
use sql_types::{Datum, Error, Result, Zone};
use streams::Input;

use self::absent::AbsentColumns;
use self::change::Change;
use self::columns::{FieldReader, WholeReader};
use self::evolution::SchemaCheck;
use self::key::KeyReader;
use self::metadata::Metadata;
use self::payload::{Parser, Payload};
use super::csv::Line;
use super::scalar::Settings;
use super::{Formats, Schemas, invalid_data, json};

/// The outcome of decoding a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decoded {
    /// One or two rows were added.
    Rows,
    /// The record is a tombstone, but the source has no primary key.
    Tombstone,
    /// The record holds no row, such as the header of a CSV file.
    Skipped,
    /// The records that follow would be misread or give wrong results, so the task must stop.
    Stop(Error),
}

#[derive(Clone, Debug)]
pub struct SourceDecoder {
    parser: Parser,
    key_check: Option<SchemaCheck>,
    value_check: Option<SchemaCheck>,
    has_events: bool,
    rows: RowReader,
    /// The inserted row and the deleted row of the current record. `None` is a missing field.
    row: Vec<Option<Datum>>,
    deleted: Vec<Option<Datum>>,
    relation: String,
}

impl SourceDecoder {
    /// Creates a decoder for the columns that the dataflow reads.
    ///
    /// # Errors
    ///
    /// If an option is unknown or invalid, or the format does not suit the source.
    pub fn new(source: &Source, zone: &Zone, schemas: &Schemas) -> Result<Self> {
        layout::plan(source, zone, schemas).map_err(|error| error.at(source.relation.location))
    }

    /// Returns the formats that fetch the schemas of a record before it is decoded.
    pub fn formats(&self) -> Formats {
        Formats { key: self.rows.key.parser.format(), value: self.parser.format() }
    }

    /// Adds the rows of a record to `batch`.
    ///
    /// # Errors
    ///
    /// If the record is malformed, or a value does not fit its column. No row is added then.
    pub fn decode(&mut self, input: &Input, batch: &mut Batch) -> Result<Decoded> {
        let result = self.read(input, batch);
        // Adding a row empties its slots, which is what the next record expects.
        if !matches!(result, Ok(Decoded::Rows)) {
            self.row.fill(None);
            self.deleted.fill(None);
        }
        result.map_err(change::explain)
    }

    /// Returns the name of the relation if it is a table, whose rows outlive a failed change.
    pub(crate) fn table_name(&self) -> Option<&str> {
        self.rows.is_table.then_some(&self.relation)
    }

    /// Returns the qualified names of the columns that have left the schema since the last call.
    pub(crate) fn take_removed_columns(&mut self) -> Vec<String> {
        self.rows.absent.take_removed()
    }

    /// Returns the reason to stop, if a new schema does not suit the inferred columns.
    #[inline]
    fn check_schemas(&mut self, input: &Input) -> Result<Option<Error>> {
        for part in [(&mut self.value_check, &input.value), (&mut self.key_check, &input.key)] {
            if let (Some(check), Some(bytes)) = part
                && let Some(reason) = check.check(bytes, &self.rows.settings)?
            {
                return Ok(Some(reason));
            }
        }
        Ok(None)
    }

    fn read(&mut self, input: &Input, batch: &mut Batch) -> Result<Decoded> {
        if let Some(reason) = self.check_schemas(input)? {
            return Ok(Decoded::Stop(reason));
        }
        let Self { parser, has_events, rows, row, deleted, .. } = self;
        let payload = match &input.value {
            Some(bytes) => Some(parser.parse(bytes)?),
            None => None,
        };
        let Some(payload) = payload.filter(|payload| !payload.is_null()) else {
            if !rows.is_table {
                return Ok(Decoded::Tombstone);
            }
            if rows.key.is_unrelated {
                return if *has_events { Ok(Decoded::Skipped) } else { Err(unrelated_key()) };
            }
            if rows.read_deletion(input, None, deleted)? {
                return Ok(push(deleted, -1, batch));
            }
            // The event before it has deleted the row by the columns of its primary key.
            return if *has_events { Ok(Decoded::Skipped) } else { Err(unidentified()) };
        };
        if !*has_events {
            if let Some(outcome) = rows.classify(&payload) {
                return Ok(outcome);
            }
            if rows.applies_deleted_field && change::is_marked_deleted(&payload)? {
                if !rows.read_deletion(input, Some(&payload), deleted)? {
                    return Err(unidentified());
                }
                return Ok(push(deleted, -1, batch));
            }
            rows.read_insertion(input, &payload, &payload, row)?;
            rows.key.check(input.key.as_ref(), &rows.settings, row)?;
            return Ok(push(row, 1, batch));
        }
        match Change::parse(&payload)? {
            Change::Upsert { before, after } => {
                rows.read_insertion(input, &payload, &after, row)?;
                if let Some(before) = &before
                    && rows.read_old_key(input, before, row, deleted)?
                {
                    push(deleted, -1, batch);
                } else {
                    rows.key.check(input.key.as_ref(), &rows.settings, row)?;
                }
                Ok(push(row, 1, batch))
            }
            Change::Delete { before } => {
                if !rows.read_deletion(input, before.as_ref(), deleted)? {
                    return Err(unidentified());
                }
                Ok(push(deleted, -1, batch))
            }
            Change::Message => Ok(Decoded::Skipped),
            Change::Truncate => Ok(Decoded::Stop(change::truncated())),
        }
    }
}

#[inline]
fn push(row: &mut [Option<Datum>], weight: i64, batch: &mut Batch) -> Decoded {
    batch.push(row.iter_mut().map(|value| value.take().unwrap_or_default()), weight);
    Decoded::Rows
}

#[cold]
fn unidentified() -> Error {
    invalid_data("the record deletes a row, but lacks a column of the primary key")
        .with_hint("declare the fields of the record's key as the PRIMARY KEY")
}

#[cold]
fn unrelated_key() -> Error {
    invalid_data("the tombstone identifies no row, because the option \"key.unrelated\" is set")
        .with_hint("declare the record's key as the PRIMARY KEY, and remove the option")
}

#[cold]
fn wrong_header(index: usize) -> Error {
    let advice = "declare the columns in the header's order, or, if the files differ, skip this \
                  file with `vltava kafka-streams-groups --reset-offsets` and send it again";
    invalid_data(format_args!("the CSV header differs in column {}", index + 1)).with_hint(advice)
}

/// Fills the slots of a row, which must be empty.
#[derive(Clone, Debug)]
struct RowReader {
    settings: Settings,
    fields: FieldReader,
    absent: AbsentColumns,
    /// Reads only the fields that identify a row.
    identity_fields: FieldReader,
    /// The columns that hold the whole value.
    wholes: Vec<WholeReader>,
    /// Whether the relation has such a column, even if no view reads it.
    has_whole_value: bool,
    key: KeyReader,
    metadata: Vec<(usize, Metadata)>,
    is_table: bool,
    /// Whether change events are expected, either as changes or as rows.
    reads_events: bool,
    /// Whether the field `__deleted` deletes a row. As a column, it is left to the views.
    applies_deleted_field: bool,
}

impl RowReader {
    /// Returns the outcome for a line of a CSV file that is not a row.
    ///
    /// A wrong header stops the app. The rows after it cannot be skipped or reordered instead,
    /// because other tasks and a restarted one do not know the header.
    #[inline]
    fn classify(&self, payload: &Payload<'_>) -> Option<Decoded> {
        let Payload::Csv(csv, cells) = payload else { return None };
        match csv.classify(cells, self.fields.columns()) {
            Line::Row => None,
            Line::Skipped => Some(Decoded::Skipped),
            Line::WrongHeader(index) => Some(Decoded::Stop(wrong_header(index))),
        }
    }

    /// Reads a row. `fields` is the `value` itself, or its member `after`.
    fn read_insertion(
        &mut self,
        input: &Input,
        value: &Payload<'_>,
        fields: &Payload<'_>,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        if !self.fields.columns().is_empty() && self.expects_fields(fields) {
            self.fields.read(fields, &self.settings, row)?;
            if !self.reads_events && self.fields.needed().any(|(_, slot)| row[slot].is_none()) {
                change::reject_event(fields)?;
            }
        } else if let Payload::Json(text, _) = fields {
            json::validate(text)?;
        }
        let bytes = input.value.as_deref().unwrap_or_default();
        for whole in &mut self.wholes {
            row[whole.slot] = Some(whole.read(value, bytes, &self.settings)?);
        }
        if self.is_table {
            for (column, slot) in self.fields.needed() {
                change::check_available(column, row[slot].as_ref(), input)?;
            }
        }
        self.complete(input, row)?;
        self.absent.observe(input.partition, fields, self.fields.columns(), row);
        Ok(())
    }

    /// A value that is one column needs no fields, because the others can all be in the key.
    fn expects_fields(&self, payload: &Payload<'_>) -> bool {
        !self.has_whole_value || payload.has_fields()
    }

    /// Reads the key of a deleted row, and returns whether the record has all of it.
    fn read_deletion(
        &mut self,
        input: &Input,
        before: Option<&Payload<'_>>,
        row: &mut [Option<Datum>],
    ) -> Result<bool> {
        if let Some(before) = before {
            self.identity_fields.read(before, &self.settings, row)?;
        }
        self.complete(input, row)?;
        Ok(self.key.is_identified(row))
    }

    /// Reads the deletion that an update implies, and returns whether it has changed the key.
    fn read_old_key(
        &mut self,
        input: &Input,
        before: &Payload<'_>,
        new: &[Option<Datum>],
        old: &mut [Option<Datum>],
    ) -> Result<bool> {
        self.identity_fields.read(before, &self.settings, old)?;
        let is_changed = self.key.is_identified(old)
            && self.key.identity.iter().any(|slot| old[*slot] != new[*slot]);
        if is_changed {
            self.complete(input, old)?;
        } else {
            old.fill(None);
        }
        Ok(is_changed)
    }

    /// Adds the columns that do not come from the value.
    #[inline]
    fn complete(&mut self, input: &Input, row: &mut [Option<Datum>]) -> Result<()> {
        self.key.read(input.key.as_ref(), &self.settings, row)?;
        for (slot, metadata) in &self.metadata {
            row[*slot] = Some(metadata.read(input)?);
        }
        Ok(())
    }
}
