//! Reads a payload into columns.

use connect_api::{Schema, Value};
use sql_types::{Datum, Field, Result, Type};

use super::metadata::any_text;
use super::payload::Payload;
use crate::connect::{Position, read_value};
use crate::json::{ObjectPlan, Reader, Scratch, ValuePlan};
use crate::recent::Recent;
use crate::scalar::{Scalar, Settings, utf8};
use crate::{in_column, invalid_data};

/// Reads the fields of a payload, each into the column with its name or position.
#[derive(Clone, Debug, Default)]
pub(super) struct FieldReader {
    columns: Vec<Field>,
    /// The position of each column in the row, or `None` if it is not needed.
    slots: Vec<Option<usize>>,
    plans: Recent<Option<Schema>, ObjectPlan>,
    positions: Recent<Schema, Vec<Option<Position>>>,
    scratch: Scratch,
}

impl FieldReader {
    pub(super) fn new(columns: impl Iterator<Item = (Field, Option<usize>)>) -> Self {
        let (columns, slots) = columns.unzip();
        Self { columns, slots, ..Self::default() }
    }

    pub(super) fn columns(&self) -> &[Field] {
        &self.columns
    }

    /// Returns the columns that are read, with their slots.
    pub(super) fn needed(&self) -> impl Iterator<Item = (&Field, usize)> {
        self.columns.iter().zip(&self.slots).filter_map(|(column, slot)| Some((column, (*slot)?)))
    }

    /// Fills the slots of the columns that the payload has. They must be empty.
    pub(super) fn read(
        &mut self,
        payload: &Payload<'_>,
        settings: &Settings,
        row: &mut [Option<Datum>],
    ) -> Result<()> {
        let Self { columns, slots, plans, positions, scratch } = self;
        let columns = columns.as_slice();
        let slots = slots.as_slice();
        match payload {
            Payload::Json(text, schema) => {
                let plan =
                    || Ok((schema.clone(), ObjectPlan::new(columns, slots, schema.as_ref())));
                let (_, plan) = plans.get_or_insert(|other| other == schema, plan)?;
                Reader::new(text, settings, scratch).read_row(plan, row)
            }
            Payload::Connect(value, _) => {
                let Value::Struct(record) = &**value else {
                    let hint = "to read it as one column, use INCLUDE value";
                    return Err(invalid_data("its schema is not a record").with_hint(hint));
                };
                let schema = record.schema();
                let find = || Ok((schema.clone(), find_positions(schema, columns, slots)?));
                let (_, positions) = positions.get_or_insert(|other| other == schema, find)?;
                for ((column, slot), position) in columns.iter().zip(slots).zip(positions) {
                    let found = position.and_then(|position| position.get(record));
                    if let (Some(slot), Some((value, schema))) = (slot, found) {
                        let value = read_value(value, Some(schema), column, settings);
                        row[*slot] = Some(value.map_err(|error| in_column(&column.name, error))?);
                    }
                }
                Ok(())
            }
            Payload::Csv(csv, cells) => csv.read(cells, columns, slots, settings, row),
            Payload::Raw => Ok(()),
        }
    }
}

fn find_positions(
    schema: &Schema,
    columns: &[Field],
    slots: &[Option<usize>],
) -> Result<Vec<Option<Position>>> {
    let positions = columns.iter().zip(slots).map(|(column, slot)| match slot {
        Some(_) => Position::find(schema, column, columns).map_err(|e| in_column(&column.name, e)),
        None => Ok(None),
    });
    positions.collect()
}

/// Reads a whole payload into one column.
#[derive(Clone, Debug)]
pub(super) struct WholeReader {
    column: Field,
    pub(super) slot: usize,
    /// Whether the column is text that shows any bytes.
    is_any_text: bool,
    plans: Recent<Option<Schema>, ValuePlan>,
    scratch: Scratch,
}

impl WholeReader {
    pub(super) fn new(column: &Field, slot: usize) -> Self {
        Self {
            column: column.clone(),
            slot,
            is_any_text: false,
            plans: Recent::default(),
            scratch: Scratch::default(),
        }
    }

    /// Creates a reader for the record column `_key` or `_value`.
    pub(super) fn for_record(column: &Field, slot: usize) -> Self {
        Self { is_any_text: column.ty == Type::Text, ..Self::new(column, slot) }
    }

    pub(super) fn is_any_text(&self) -> bool {
        self.is_any_text
    }

    pub(super) fn is_bytea(&self) -> bool {
        self.column.ty == Type::Bytea
    }

    /// Converts a payload. `bytes` are the key or the value that it was parsed from.
    pub(super) fn read(
        &mut self,
        payload: &Payload<'_>,
        bytes: &[u8],
        settings: &Settings,
    ) -> Result<Datum> {
        self.convert(payload, bytes, settings).map_err(|error| in_column(&self.column.name, error))
    }

    fn convert(
        &mut self,
        payload: &Payload<'_>,
        bytes: &[u8],
        settings: &Settings,
    ) -> Result<Datum> {
        let column = &self.column;
        match payload {
            _ if self.is_any_text => any_text(bytes).map(Datum::Text),
            Payload::Connect(value, schema)
                if !self.is_bytea() || matches!(**value, Value::Bytes(_)) =>
            {
                read_value(value, schema.as_ref(), column, settings)
            }
            _ if self.is_bytea() => Ok(Datum::Bytea(bytes.into())),
            Payload::Json(text, schema) => {
                let plan = || Ok((schema.clone(), ValuePlan::new(column, schema.as_ref())));
                let (_, plan) = self.plans.get_or_insert(|other| other == schema, plan)?;
                Reader::new(text, settings, &mut self.scratch).read_value(plan)
            }
            _ => {
                settings.constrain(Scalar::plain(&column.ty, settings).text(utf8(bytes)?)?, column)
            }
        }
    }
}
