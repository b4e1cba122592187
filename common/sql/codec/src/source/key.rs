//! Reads the columns that come from the key of a record.

use std::mem;

use sql_types::{Datum, Result};

use super::columns::{FieldReader, WholeReader};
use super::payload::{Parser, Payload};
use crate::scalar::Settings;
use crate::{Slice, invalid_data, within};

#[derive(Clone, Debug)]
pub(super) struct KeyReader {
    pub(super) parser: Parser,
    /// Reads a key with fields, for the columns that the value lacks.
    pub(super) fields: FieldReader,
    /// Reads a key without fields, if the primary key has one column.
    pub(super) only_column: Option<WholeReader>,
    /// The columns of `INCLUDE key`.
    pub(super) wholes: Vec<WholeReader>,
    /// The slots of the fields that identify a row.
    pub(super) identity: Vec<usize>,
    /// Those of them that can be null, as in the key of a view.
    pub(super) nullable: Vec<usize>,
    /// Whether a column that is read exists only in the key.
    pub(super) has_own_fields: bool,
    /// The fields of the current key, in the slots of a row.
    pub(super) found: Vec<Option<Datum>>,
    /// The row that a tombstone with the current key would delete.
    pub(super) deleted: Vec<Option<Datum>>,
    /// Whether the option `key.unrelated` declares that the key does not identify a row.
    pub(super) is_unrelated: bool,
    /// Whether the primary key is a column with the whole key of the record.
    pub(super) is_primary_key: bool,
}

impl KeyReader {
    /// Completes a row with what the key has.
    #[inline]
    pub(super) fn read(
        &mut self,
        key: Option<Slice<'_>>,
        settings: &Settings,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        let Some(key) = key else { return Ok(()) };
        let read = self.read_wholes(key, settings, row);
        read.and_then(|()| self.read_fields(key, settings, row))
            .map_err(|error| within("the record's key", error))
    }

    /// Returns whether `row` has every field that identifies it.
    pub(super) fn is_identified(&self, row: &[Option<Datum>]) -> bool {
        self.identity.iter().all(|slot| {
            row[*slot].as_ref().is_some_and(|it| !it.is_null() || self.nullable.contains(slot))
        })
    }

    /// Returns whether a key can be parsed for any column.
    pub(super) fn may_parse(&self) -> bool {
        !self.identity.is_empty()
            || self.fields.needed().next().is_some()
            || self.wholes.iter().any(|whole| !whole.is_any_text())
    }

    /// Rejects a row if a tombstone with its record's key would delete another row.
    ///
    /// A key that cannot be read as a primary key is accepted, because its tombstone fails. Returns
    /// whether the key is that of the row.
    #[inline]
    pub(super) fn check(
        &mut self,
        key: Option<Slice<'_>>,
        settings: &Settings,
        row: &[Option<Datum>],
    ) -> Result<bool> {
        let Some(key) = key else { return Ok(false) };
        if self.is_unrelated || self.identity.is_empty() {
            return Ok(self.is_primary_key);
        }
        self.compare(key, settings, row)
    }

    fn compare(
        &mut self,
        key: Slice<'_>,
        settings: &Settings,
        row: &[Option<Datum>],
    ) -> Result<bool> {
        let mut deleted = mem::take(&mut self.deleted);
        deleted.fill(None);
        let is_primary_key =
            self.read_fields(key, settings, &mut deleted).is_ok() && self.is_identified(&deleted);
        let is_other_row = is_primary_key
            && self.identity.iter().any(|slot| {
                let values = deleted[*slot].as_ref().zip(row[*slot].as_ref());
                values.is_some_and(|(in_key, in_row)| in_key.sql_cmp(in_row).is_ne())
            });
        self.deleted = deleted;
        if !is_other_row {
            return Ok(is_primary_key);
        }
        Err(invalid_data("the record's key differs from the row's primary key").with_hint(
            "declare the record's key as the PRIMARY KEY, or set WITH ('key.unrelated' = 'true') \
             if no tombstone deletes a row",
        ))
    }

    /// Returns whether `key` is known to be that of `row`.
    pub(super) fn is_key_of(
        &mut self,
        key: Option<Slice<'_>>,
        settings: &Settings,
        row: &[Option<Datum>],
    ) -> bool {
        self.check(key, settings, row).unwrap_or(false)
    }

    fn read_wholes(
        &mut self,
        key: Slice<'_>,
        settings: &Settings,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        for whole in &mut self.wholes {
            // A key can be any bytes, unless its format requires a schema.
            let is_raw = whole.is_any_text() || (whole.is_bytea() && !self.parser.is_framed());
            let payload = if is_raw { Payload::Raw } else { self.parser.parse(key)? };
            row[whole.slot] = Some(whole.read(&payload, &key, settings)?);
        }
        Ok(())
    }

    fn read_fields(
        &mut self,
        key: Slice<'_>,
        settings: &Settings,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        let is_required = self.has_own_fields || !self.is_identified(row);
        if !is_required && !self.may_have_missing_field(&key, row) {
            return Ok(());
        }
        // A key of an unknown format that nothing depends on must not fail its record.
        let is_optional = !is_required && !self.parser.is_declared();
        let payload = match self.parser.parse(key) {
            Err(_) if is_optional => return Ok(()),
            parsed => parsed?,
        };
        if !payload.has_fields() {
            if is_required && let Some(column) = &mut self.only_column {
                row[column.slot] = Some(column.read(&payload, &key, settings)?);
            }
            return Ok(());
        }
        self.found.fill(None);
        self.fields.read(&payload, settings, &mut self.found)?;
        for (slot, (value, found)) in row.iter_mut().zip(&mut self.found).enumerate() {
            let is_null_identity = *value == Some(Datum::Null) && self.identity.contains(&slot);
            if found.is_some() && (value.is_none() || is_null_identity) {
                *value = found.take();
            }
        }
        Ok(())
    }

    /// Avoids parsing most keys of records that merely omit an optional field.
    fn may_have_missing_field(&self, key: &[u8], row: &[Option<Datum>]) -> bool {
        self.parser.has_names()
            && matches!(key.trim_ascii_start().first(), Some(b'{' | 0 | 1))
            && self.fields.needed().any(|(_, slot)| row[slot].is_none())
    }
}
