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

use sql::Relation;
use sql_types::{Datum, Error, Result, Zone};

use self::absent::AbsentColumns;
use self::change::Change;
use self::columns::{FieldReader, WholeReader};
use self::evolution::SchemaCheck;
use self::key::KeyReader;
use self::metadata::Metadata;
use self::payload::{Parser, Payload};
use super::csv::Line;
use super::scalar::Settings;
use super::{Fetch, Record, Requests, Schemas, invalid_data, json};

/// The destination of decoded rows.
pub trait RowBuffer {
    /// Adds an insertion, whose weight is 1, or a deletion, whose weight is -1. It must take all
    /// of the values.
    fn push(&mut self, values: impl Iterator<Item = Datum>, weight: i64);
}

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
    /// Whether the relation shows records instead of their fields.
    is_raw: bool,
    /// Whether any key can be parsed.
    parses_keys: bool,
    was_keyed_by_row: bool,
    rows: RowReader,
    /// The inserted row and the deleted row of the current record. `None` is a missing field.
    row: Vec<Option<Datum>>,
    deleted: Vec<Option<Datum>>,
    relation: String,
}

impl SourceDecoder {
    /// Creates a decoder for some columns of a source. They must ascend, and none can be generated.
    ///
    /// # Errors
    ///
    /// If an option is unknown or invalid, or the format does not suit the source.
    pub fn new(
        relation: &Relation,
        columns: &[usize],
        zone: &Zone,
        schemas: &Schemas,
    ) -> Result<Self> {
        layout::plan(relation, columns, zone, schemas).map_err(|error| error.at(relation.location))
    }

    /// Keeps the warnings about absent fields for [`Self::take_warnings`]. A query must not log
    /// them, which would put a user's data in a shared log.
    #[must_use]
    pub fn deferring_warnings(mut self) -> Self {
        self.rows.absent.defer();
        self
    }

    /// Returns a warning for each column that none of the records so far has had a field for, or
    /// that some have wrongly lacked.
    pub fn take_warnings(&mut self, is_whole_input: bool) -> Vec<String> {
        let mut warnings = self.rows.absent.finish(is_whole_input);
        warnings.extend(
            self.take_missing_columns().into_iter().map(|column| {
                format!("column {column} is null in the records whose schema lacks it")
            }),
        );
        warnings
    }

    /// Returns the requests that fetch the schemas of a record before it is decoded.
    pub fn requests(&self) -> Requests {
        Requests { key: self.rows.key.parser.request(), value: self.parser.request() }
    }

    /// Returns the requests for those schemas of a record's key and value that are missing.
    #[inline]
    pub fn missing_schemas(&mut self, record: &Record<'_>) -> [Option<Fetch<'_>>; 2] {
        let key = if self.parses_keys { record.key } else { None };
        let value = if self.is_raw && self.rows.wholes.is_empty() { None } else { record.value };
        [self.rows.key.parser.fetch(key), self.parser.fetch(value)]
    }

    /// Adds the rows of a record to `out`.
    ///
    /// # Errors
    ///
    /// If the record is malformed, or a value does not fit its column. No row is added then.
    pub fn decode(&mut self, record: &Record<'_>, out: &mut impl RowBuffer) -> Result<Decoded> {
        let result = self.read(record, out);
        // Adding a row empties its slots, which is what the next record expects.
        if !matches!(result, Ok(Decoded::Rows)) {
            self.row.fill(None);
            self.deleted.fill(None);
        }
        result.map_err(change::explain)
    }

    /// Returns whether the last record that had rows is known to replace the row of any earlier
    /// record with the same key.
    pub fn was_keyed_by_row(&self) -> bool {
        self.was_keyed_by_row
    }

    /// Returns the name of the relation if it is a table, whose rows outlive a failed change.
    pub fn table_name(&self) -> Option<&str> {
        self.rows.is_table.then_some(&self.relation)
    }

    /// Returns the qualified names of the columns that records have wrongly lacked since the last
    /// call.
    pub fn take_missing_columns(&mut self) -> Vec<String> {
        let checks = self.key_check.iter_mut().chain(&mut self.value_check);
        let columns =
            checks.flat_map(SchemaCheck::take_missing).chain(self.rows.absent.take_missing());
        columns.map(|column| format!("{}.{column}", self.relation)).collect()
    }

    /// Returns the reason to stop, if a new schema does not suit the inferred columns.
    #[inline]
    fn check_schemas(&mut self, record: &Record<'_>) -> Result<Option<Error>> {
        for part in [(&mut self.value_check, record.value), (&mut self.key_check, record.key)] {
            if let (Some(check), Some(bytes)) = part
                && let Some(reason) =
                    check.check(bytes, record.timestamp_ms, &self.rows.settings)?
            {
                return Ok(Some(reason));
            }
        }
        Ok(None)
    }

    /// Parses the value only if it is read, so that the records of any topic can be counted.
    fn read_raw(&mut self, record: &Record<'_>, out: &mut impl RowBuffer) -> Result<Decoded> {
        let Self { parser, rows, row, .. } = self;
        if let Some(bytes) = record.value {
            for whole in &mut rows.wholes {
                row[whole.slot] =
                    Some(whole.read(&parser.parse(bytes)?, &bytes, &rows.settings)?);
            }
        }
        rows.complete(record, row)?;
        Ok(push(row, 1, out))
    }

    fn read(&mut self, record: &Record<'_>, out: &mut impl RowBuffer) -> Result<Decoded> {
        if self.is_raw {
            return self.read_raw(record, out);
        }
        if let Some(reason) = self.check_schemas(record)? {
            return Ok(Decoded::Stop(reason));
        }
        let Self { parser, has_events, was_keyed_by_row, rows, row, deleted, .. } = self;
        *was_keyed_by_row = false;
        let payload = match record.value {
            Some(bytes) => Some(parser.parse(bytes)?),
            None => None,
        };
        let Some(payload) = payload.filter(|payload| !payload.is_null()) else {
            if !rows.is_table && rows.is_view {
                // In the formats without fields, this is how a view writes null.
                rows.complete(record, row)?;
                return Ok(push(row, 1, out));
            }
            if !rows.is_table {
                return Ok(Decoded::Tombstone);
            }
            if rows.key.is_unrelated {
                return if *has_events { Ok(Decoded::Skipped) } else { Err(unrelated_key()) };
            }
            if rows.read_deletion(record, None, deleted)? {
                *was_keyed_by_row = true;
                return Ok(push(deleted, -1, out));
            }
            // The event before it has deleted the row by the columns of its primary key.
            return if *has_events { Ok(Decoded::Skipped) } else { Err(unidentified()) };
        };
        if !*has_events {
            if let Some(outcome) = rows.classify(&payload) {
                return Ok(outcome);
            }
            if rows.applies_deleted_field && change::is_marked_deleted(&payload)? {
                if !rows.read_deletion(record, Some(&payload), deleted)? {
                    return Err(unidentified());
                }
                *was_keyed_by_row = rows.key.is_key_of(record.key, &rows.settings, deleted);
                return Ok(push(deleted, -1, out));
            }
            rows.read_insertion(record, &payload, &payload, row)?;
            *was_keyed_by_row = rows.key.check(record.key, &rows.settings, row)?;
            return Ok(push(row, 1, out));
        }
        match Change::parse(&payload)? {
            Change::Upsert { before, after } => {
                rows.read_insertion(record, &payload, &after, row)?;
                if let Some(before) = &before
                    && rows.read_old_key(record, before, row, deleted)?
                {
                    push(deleted, -1, out);
                } else {
                    *was_keyed_by_row = rows.key.check(record.key, &rows.settings, row)?;
                }
                Ok(push(row, 1, out))
            }
            Change::Delete { before } => {
                if !rows.read_deletion(record, before.as_ref(), deleted)? {
                    return Err(unidentified());
                }
                *was_keyed_by_row = rows.key.is_key_of(record.key, &rows.settings, deleted);
                Ok(push(deleted, -1, out))
            }
            Change::Message => Ok(Decoded::Skipped),
            Change::Truncate => Ok(Decoded::Stop(change::truncated())),
        }
    }
}

#[inline]
fn push(row: &mut [Option<Datum>], weight: i64, out: &mut impl RowBuffer) -> Decoded {
    out.push(row.iter_mut().map(|value| value.take().unwrap_or_default()), weight);
    Decoded::Rows
}

#[cold]
fn unidentified() -> Error {
    invalid_data("the record deletes a row, but lacks a column of the primary key")
        .with_hint("declare the fields of the record's key as the PRIMARY KEY")
}

#[cold]
fn outdated_view(column: &str) -> Error {
    invalid_data(format_args!("the view's row has no column \"{column}\""))
        .with_hint("run the statement again when the app is ready, with its current manifest")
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
    is_view: bool,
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
    #[inline]
    fn read_insertion(
        &mut self,
        record: &Record<'_>,
        value: &Payload<'_>,
        fields: &Payload<'_>,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        if !self.fields.columns().is_empty() && self.expects_fields(fields) {
            self.fields.read(fields, &self.settings, row)?;
            // An updating view writes every column, and rewrites its rows when they change.
            if self.is_view
                && self.is_table
                && matches!(fields, Payload::Json(..) | Payload::Connect(..))
                && let Some((column, _)) =
                    self.fields.needed().find(|(_, slot)| row[*slot].is_none())
            {
                return Err(outdated_view(&column.name));
            }
            if !self.reads_events && self.fields.needed().any(|(_, slot)| row[slot].is_none()) {
                change::reject_event(fields)?;
            }
        } else if let Payload::Json(text, _) = fields {
            json::validate(text)?;
        }
        let bytes = record.value.as_deref().unwrap_or_default();
        for whole in &mut self.wholes {
            row[whole.slot] = Some(whole.read(value, bytes, &self.settings)?);
        }
        if self.is_table && !self.is_view {
            for (column, slot) in self.fields.needed() {
                change::check_available(column, row[slot].as_ref(), record)?;
            }
        }
        self.complete(record, row)?;
        self.absent.observe(record.partition, fields, self.fields.columns(), row);
        Ok(())
    }

    /// A value that is one column needs no fields, because the others can all be in the key.
    fn expects_fields(&self, payload: &Payload<'_>) -> bool {
        !self.has_whole_value || payload.has_fields()
    }

    /// Reads the key of a deleted row, and returns whether the record has all of it.
    fn read_deletion(
        &mut self,
        record: &Record<'_>,
        before: Option<&Payload<'_>>,
        row: &mut [Option<Datum>],
    ) -> Result<bool> {
        if let Some(before) = before {
            self.identity_fields.read(before, &self.settings, row)?;
        }
        self.complete(record, row)?;
        Ok(self.key.is_identified(row))
    }

    /// Reads the deletion that an update implies, and returns whether it has changed the key.
    fn read_old_key(
        &mut self,
        record: &Record<'_>,
        before: &Payload<'_>,
        new: &[Option<Datum>],
        old: &mut [Option<Datum>],
    ) -> Result<bool> {
        self.identity_fields.read(before, &self.settings, old)?;
        let is_changed = self.key.is_identified(old)
            && self.key.identity.iter().any(|slot| old[*slot] != new[*slot]);
        if is_changed {
            self.complete(record, old)?;
        } else {
            old.fill(None);
        }
        Ok(is_changed)
    }

    /// Adds the columns that do not come from the value.
    #[inline]
    fn complete(&mut self, record: &Record<'_>, row: &mut [Option<Datum>]) -> Result<()> {
        self.key.read(record.key, &self.settings, row)?;
        for (slot, metadata) in &self.metadata {
            row[*slot] = Some(metadata.read(record)?);
        }
        Ok(())
    }
}
