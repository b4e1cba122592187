//! Checks the schema of a record against the one from which columns were inferred.
//!
//! | The record's schema | Lacks a column | Has a type that the column may not hold |
//! |---|---|---|
//! | Is newer | The task stops | The task stops |
//! | Was rolled back | The column is null, and is reported | The record fails if its value would change |
//! | Is older | The column is null | The record fails if its value would change |
//!
//! A restart compiles the app with the subject's latest schema, so the record that stopped it is
//! then no longer newer. A schema that was rolled back keeps its id if the migration is repeated, so
//! it counts as newer in the records that are written after the start.
//!
//! A table whose migration is rolled back returns to an older schema. A column that an older change
//! event lacks is therefore reported if the event was written after the start, or if it has a field
//! of that type which is no longer a column. That suggests a rename.
//!
//! A declared column is never checked. Each schema is compared once. Only the check of values adds
//! work per record.

use std::mem;
use std::time::{SystemTime, UNIX_EPOCH};

use connect_api::Schema;
use connect_formats::wire::{self, SchemaId};
use sql::relation::Inferred;
use sql_expr::cast;
use sql_types::{Datum, Error, Field, Modifier, Result, SqlState, Type, Zone};

use super::change::Change;
use super::columns::WholeReader;
use super::payload::{Parser, Payload};
use crate::catalog::changed_row;
use crate::connect::column_of;
use crate::recent::Recent;
use crate::scalar::Settings;
use crate::{Slice, in_column, invalid_data};

/// Checks either the keys or the values of a topic.
#[derive(Clone, Debug)]
pub(super) struct SchemaCheck {
    /// The id of the schema with which the app was compiled.
    compiled_id: i32,
    /// The highest id that the subject had by then.
    highest_id: i32,
    started_ms: i64,
    expected: Expected,
    parser: Parser,
    outcomes: Recent<(SchemaId, Age), Outcome>,
    /// The columns that records wrongly lack, until they are reported.
    missing: Vec<String>,
}

/// The columns that the app expects in a key or value.
#[derive(Clone, Debug)]
pub(super) struct Expected {
    /// The inferred columns that views read.
    pub(super) columns: Vec<Field>,
    /// Whether they are fields. Otherwise, the only one holds the whole key or value.
    pub(super) has_fields: bool,
    /// All columns of the relation.
    pub(super) relation: Vec<Field>,
}

/// How a record's schema relates to the one with which the app was compiled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Age {
    Older,
    /// It has a lower id, but was used after the app was compiled.
    OlderInUse,
    /// It has a higher id, but the subject returned from it before the app was compiled.
    RolledBack,
    /// It was registered, or used again, after the app was compiled.
    Newer,
}

#[derive(Clone, Debug)]
enum Outcome {
    Readable,
    Stop(Error),
    /// The values of these columns must be checked.
    Narrowed {
        columns: Vec<Narrowing>,
        is_event: bool,
    },
}

/// A column of an older schema, and the type to which it is converted.
#[derive(Clone, Debug)]
struct Narrowing {
    written: Field,
    inferred: Field,
}

impl SchemaCheck {
    /// Returns `None` if no inferred column is read.
    pub(super) fn new(inferred: &Inferred, expected: Expected, parser: &Parser) -> Option<Self> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        (!expected.columns.is_empty()).then(|| Self {
            compiled_id: inferred.schema_id,
            highest_id: inferred.highest_id,
            started_ms: now.as_millis().try_into().unwrap_or(i64::MAX),
            expected,
            parser: parser.clone(),
            outcomes: Recent::default(),
            missing: Vec::new(),
        })
    }

    pub(super) fn take_missing(&mut self) -> Vec<String> {
        mem::take(&mut self.missing)
    }

    /// Returns the reason to stop before this key or value, if there is one.
    ///
    /// # Errors
    ///
    /// If its schema is older, and a column cannot hold one of its values exactly.
    #[inline]
    pub(super) fn check(
        &mut self,
        bytes: Slice<'_>,
        timestamp_ms: i64,
        settings: &Settings,
    ) -> Result<Option<Error>> {
        if bytes.starts_with(&wire::prefix(self.compiled_id)) {
            return Ok(None);
        }
        self.check_other_schema(bytes, timestamp_ms, settings)
    }

    fn age(&self, id: SchemaId, timestamp_ms: i64) -> Age {
        match id {
            SchemaId::Id(id) if id > self.compiled_id => {
                let is_past = id <= self.highest_id && timestamp_ms <= self.started_ms;
                if is_past { Age::RolledBack } else { Age::Newer }
            }
            SchemaId::Id(_) if timestamp_ms > self.started_ms => Age::OlderInUse,
            _ => Age::Older,
        }
    }

    fn check_other_schema(
        &mut self,
        bytes: Slice<'_>,
        timestamp_ms: i64,
        settings: &Settings,
    ) -> Result<Option<Error>> {
        // The readers report a missing id or schema, if they need it.
        let (Some(registry), Ok((id, _))) = (self.parser.registry(), wire::read_id(&bytes)) else {
            return Ok(None);
        };
        let age = self.age(id, timestamp_ms);
        let Self { expected, outcomes, missing, .. } = self;
        let create = || -> Result<_> {
            let writer = registry.schema(id)?;
            let outcome = match &writer.schema {
                Ok(schema) => expected.compare(schema, age, missing),
                // A recursive schema has no column types.
                Err(_) => Outcome::Readable,
            };
            Ok(((id, age), outcome))
        };
        let (narrowed, is_event) = match outcomes.get_or_insert(|other| *other == (id, age), create)
        {
            Ok((_, Outcome::Readable)) | Err(_) => return Ok(None),
            Ok((_, Outcome::Stop(error))) => return Ok(Some(error.clone())),
            Ok((_, Outcome::Narrowed { columns, is_event })) => (columns, *is_event),
        };
        let payload = self.parser.parse(bytes)?;
        let check = |row: &Payload<'_>| {
            narrowed
                .iter()
                .try_for_each(|column| column.check(row, expected.has_fields, &bytes, settings))
        };
        if !is_event {
            check(&payload)?;
        } else if let Change::Upsert { after, .. } = Change::parse(&payload)? {
            check(&after)?;
        }
        Ok(None)
    }
}

impl Expected {
    /// Decides how to read the records of `schema`, and adds the columns to report to `missing`.
    fn compare(&self, schema: &Schema, age: Age, missing: &mut Vec<String>) -> Outcome {
        let is_newer = age == Age::Newer;
        let row = changed_row(schema);
        let whole = column_of("", row.unwrap_or(schema));
        let mut narrowed = Vec::new();
        let is_absence_wrong = |column: &Field| match age {
            Age::RolledBack => true,
            Age::OlderInUse => row.is_some(),
            Age::Older => row.is_some() && self.has_former_name(column, &whole.ty),
            Age::Newer => false,
        };
        for inferred in &self.columns {
            let written = match &whole.ty {
                _ if !self.has_fields => Some(&whole),
                Type::Record(fields) => {
                    position(fields, &inferred.name).map(|index| &fields[index])
                }
                _ => None,
            };
            let lacks_field = |it: &Field| holds(inferred, it, false) && !holds(inferred, it, true);
            if written.is_none_or(lacks_field) && is_absence_wrong(inferred) {
                missing.push(inferred.name.clone());
            }
            match written {
                Some(written) if holds(inferred, written, is_newer) => {}
                Some(_) if is_newer => return Outcome::Stop(changed_type(inferred)),
                Some(written) => {
                    narrowed
                        .push(Narrowing { written: written.clone(), inferred: inferred.clone() });
                }
                None if is_newer => return Outcome::Stop(removed(inferred)),
                None => {}
            }
        }
        if narrowed.is_empty() {
            return Outcome::Readable;
        }
        Outcome::Narrowed { columns: narrowed, is_event: row.is_some() }
    }

    /// Returns whether `row` has a field that is no longer a column, and that `column` could hold.
    fn has_former_name(&self, column: &Field, row: &Type) -> bool {
        let Type::Record(fields) = row else { return false };
        let mut former = fields.iter().filter(|it| position(&self.relation, &it.name).is_none());
        former.any(|field| holds(column, field, false))
    }
}

/// Finds a field as the readers do.
fn position(fields: &[Field], name: &str) -> Option<usize> {
    let similar = || fields.iter().position(|field| field.name.eq_ignore_ascii_case(name));
    fields.iter().position(|field| field.name == name).or_else(similar)
}

/// Returns whether `column` can hold every value of `written` exactly.
fn holds(column: &Field, written: &Field, needs_all_fields: bool) -> bool {
    let has_digits = match (column.modifier, written.modifier) {
        (None, _) => true,
        (
            Some(Modifier::Decimal { precision, scale }),
            Some(Modifier::Decimal { precision: written_precision, scale: written_scale }),
        ) => {
            let integer_digits = i32::from(precision) - i32::from(scale);
            scale >= written_scale
                && integer_digits >= i32::from(written_precision) - i32::from(written_scale)
        }
        (Some(_), _) => false,
    };
    has_digits && type_holds(&column.ty, &written.ty, needs_all_fields)
}

fn type_holds(ty: &Type, written: &Type, needs_all_fields: bool) -> bool {
    match (ty, written) {
        (Type::Record(columns), Type::Record(fields)) => columns.iter().all(|column| {
            position(fields, &column.name)
                .map_or(!needs_all_fields, |index| holds(column, &fields[index], needs_all_fields))
        }),
        (Type::Array(element), Type::Array(item)) => type_holds(element, item, needs_all_fields),
        (Type::Int4 | Type::Int8 | Type::Numeric, Type::Int2)
        | (Type::Int8 | Type::Numeric, Type::Int4)
        | (Type::Numeric, Type::Int8)
        | (Type::Float8, Type::Float4)
        | (Type::Text | Type::Varchar, Type::Text | Type::Varchar) => true,
        _ => ty == written,
    }
}

impl Narrowing {
    /// Reads the column with both types, and compares the results.
    fn check(
        &self,
        row: &Payload<'_>,
        has_fields: bool,
        bytes: &[u8],
        settings: &Settings,
    ) -> Result<()> {
        let whole = |column: &Field| {
            if has_fields {
                Field::new("", Type::Record([column.clone()].into()))
            } else {
                column.clone()
            }
        };
        let from = whole(&self.written);
        let to = whole(&self.inferred);
        let read = |column: &Field| WholeReader::new(column, 0).read(row, bytes, settings);
        if let (Ok(written), Ok(converted)) = (read(&from), read(&to))
            && is_unchanged((&written, &from.ty), (&converted, &to.ty), &settings.zone)
        {
            return Ok(());
        }
        let error =
            invalid_data("its type in the latest schema cannot hold this record's value exactly");
        let hint = "declare the column with the type to read it as, as in CREATE TABLE name (*, column type)";
        Err(in_column(&self.inferred.name, error.with_hint(hint)))
    }
}

/// Returns whether a converted value equals the written one when it is cast back.
fn is_unchanged(written: (&Datum, &Type), converted: (&Datum, &Type), zone: &Zone) -> bool {
    match (written, converted) {
        (
            (Datum::Record(old), Type::Record(fields)),
            (Datum::Record(new), Type::Record(columns)),
        ) => new.iter().zip(columns.iter()).all(|(value, column)| {
            position(fields, &column.name).is_none_or(|index| {
                is_unchanged((&old[index], &fields[index].ty), (value, &column.ty), zone)
            })
        }),
        ((Datum::Array(old), Type::Array(from)), (Datum::Array(new), Type::Array(to))) => {
            let mut items = old.iter().zip(new.iter());
            items.all(|(old, new)| is_unchanged((old, &**from), (new, &**to), zone))
        }
        // Parsed text has no single spelling to compare with.
        ((Datum::Null, _) | (_, Type::Text | Type::Jsonb), _)
        | (_, (_, Type::Text | Type::Jsonb)) => true,
        ((old, from), (new, to)) if from == to => old.sql_cmp(new).is_eq(),
        ((old, from), (new, to)) => {
            cast::context(to, from).is_none()
                || cast::apply(new, to, from, None, true, zone)
                    .is_ok_and(|restored| restored.sql_cmp(old).is_eq())
        }
    }
}

#[cold]
fn changed_type(column: &Field) -> Error {
    let message = format!("a new schema has changed the type of column \"{}\"", column.name);
    Error::new(SqlState::DatatypeMismatch, message).with_hint(
        "restart the app, which compiles it with the latest schema, or declare the column next to *. \
         If the change was rolled back, first soft-delete its version from the schema registry",
    )
}

#[cold]
fn removed(column: &Field) -> Error {
    let message = format!("a new schema has no column \"{}\"", column.name);
    Error::new(SqlState::UndefinedColumn, message).with_hint(
        "remove or rename the column in the SQL, and restart the app, which compiles it with the \
         latest schema; or declare the column next to *. Earlier records lack a column's new name, \
         so also signal a snapshot of a captured table. If the change was rolled back, soft-delete its \
         version from the schema registry instead, and restart the app",
    )
}
