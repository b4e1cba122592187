//! The table map event. With `binlog_row_metadata=FULL` it includes names, signedness, character
//! sets and the key.

mod part;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use self::part::Parts;
use super::charset::Charset;
use super::field::{Description, Field, Kind};
use crate::cursor::Cursor;
use crate::error::{CdcError, START_AFRESH};
use crate::selection::TableName;

/// Server properties needed to interpret the event.
#[derive(Debug)]
pub(super) struct Dialect {
    pub(super) is_mariadb: bool,
    pub(super) charsets: HashMap<usize, Charset>,
}

/// Reads the table name, which follows the table id.
pub(super) fn name(input: &mut Cursor) -> Option<TableName> {
    input.skip(3)?;
    let namespace = input.read_cstring()?;
    input.skip(1)?;
    Some(TableName { namespace, name: input.read_cstring()? })
}

/// Reads the column definitions, which follow the table name.
pub(super) fn describe(
    name: TableName,
    input: Cursor,
    dialect: &Dialect,
) -> Result<Description, CdcError> {
    let unsupported = || {
        CdcError::Fatal(format!(
            "the log has a column of {name} in a form that is not supported, such as a compressed one or a time from before MySQL 5.6"
        ))
    };
    let (mut fields, parts) = fields_and_parts(input, dialect).ok_or_else(unsupported)?;
    if !parts.0.contains_key(&part::NAMES) {
        return Err(CdcError::Fatal(format!(
            "the log has a change of {name} that was written without binlog_row_metadata=FULL; {START_AFRESH}"
        )));
    }
    let key = apply_optional_metadata(&mut fields, &parts).ok_or_else(unsupported)?;
    Ok(Description { name, fields, key, declared: Vec::new() })
}

/// Returns the columns' character sets, which must be loaded before [`describe`].
pub(super) fn charsets(input: Cursor, dialect: &Dialect) -> Vec<Charset> {
    let fields = fields_and_parts(input, dialect).into_iter().flat_map(|(fields, _)| fields);
    fields.map(|field| field.charset).collect()
}

fn fields_and_parts(mut input: Cursor, dialect: &Dialect) -> Option<(Vec<Field>, Parts)> {
    let mut fields = fields(&mut input)?;
    let parts =
        Parts(std::iter::from_fn(|| input.read_u8().zip(input.read_length_prefixed())).collect());
    let is_string = |field: &&mut Field| {
        matches!(field.kind, Kind::Binary { .. })
            || (dialect.is_mariadb && field.kind == Kind::Geometry)
    };
    parts.set_charsets(part::CHARSETS, fields.iter_mut().filter(is_string), dialect);
    let has_labels = |field: &&mut Field| matches!(field.kind, Kind::Enum(_) | Kind::Set(_));
    parts.set_charsets(part::LABEL_CHARSETS, fields.iter_mut().filter(has_labels), dialect);
    Some((fields, parts))
}

fn fields(input: &mut Cursor) -> Option<Vec<Field>> {
    let types = input.read_length_prefixed().filter(|types| !types.is_empty())?;
    let mut details = Cursor(input.read_length_prefixed()?);
    let nullable = input.take(types.len().div_ceil(8))?;
    let field = |(index, type_): (usize, &u8)| {
        let (kind, width) = kind(*type_, &mut details)?;
        Some(Field {
            name: String::new(),
            kind,
            charset: Charset::Binary,
            is_required: !super::cells::has_bit(&nullable, index),
            width,
        })
    };
    types.iter().enumerate().map(field).collect()
}

/// Each kind of string is `Binary` until its character set is known.
fn kind(type_: u8, details: &mut Cursor) -> Option<(Kind, usize)> {
    let mut next = || details.read_u8().map(usize::from);
    let integer = |bytes| (Kind::Integer { bytes, is_unsigned: false }, 0);
    let string = |padded_to, max_length: usize| {
        (Kind::Binary { padded_to }, if max_length > 255 { 2 } else { 1 })
    };
    Some(match type_ {
        1 => integer(1),
        2 => integer(2),
        9 => integer(3),
        3 => integer(4),
        8 => integer(8),
        4 => (Kind::Float, next()?),
        5 => (Kind::Double, next()?),
        246 => (Kind::Decimal { precision: next()?, scale: next()? }, 0),
        16 => (Kind::Bit(next()? + 8 * next()?), 0),
        13 => (Kind::Year, 0),
        10 | 14 => (Kind::Date, 0),
        17 => (Kind::Timestamp(next()?), 0),
        18 => (Kind::DateTime(next()?), 0),
        19 => (Kind::Time(next()?), 0),
        15 => string(0, next()? + 256 * next()?),
        242 | 252 => (Kind::Binary { padded_to: 0 }, next()?),
        245 => (Kind::Json, next()?),
        255 => (Kind::Geometry, next()?),
        254 => match (next()?, next()?) {
            (247, width) => (Kind::Enum(Vec::new()), width),
            (248, width) => (Kind::Set(Vec::new()), width),
            // Two bits of the real type hold the high bits of the length.
            (real, low) => string(low, (!real & 0x30) << 4 | low),
        },
        _ => return None,
    })
}

/// Applies the optional metadata, whose parts list only the relevant columns. Returns the key.
fn apply_optional_metadata(fields: &mut [Field], parts: &Parts) -> Option<Vec<String>> {
    let [signs, mut names, mut enums, mut sets] =
        [part::SIGNS, part::NAMES, part::ENUMS, part::SETS].map(|part| parts.get(part));
    let mut signs =
        signs.0.iter().flat_map(|byte| (0..8).rev().map(move |bit| byte >> bit & 1 == 1));
    for field in fields.iter_mut() {
        field.name = String::from_utf8_lossy(&names.read_length_prefixed()?).into_owned();
        let charset = &field.charset;
        let read = |list: &mut Cursor| {
            (0..list.read_length_encoded_int()?)
                .map(|_| charset.decode(list.read_length_prefixed()?).map(String::from))
                .collect::<Option<_>>()
        };
        match &mut field.kind {
            Kind::Integer { is_unsigned, .. } => *is_unsigned = signs.next()?,
            Kind::Float | Kind::Double | Kind::Decimal { .. } | Kind::Year => drop(signs.next()),
            Kind::Enum(labels) => *labels = read(&mut enums)?,
            Kind::Set(labels) => *labels = read(&mut sets)?,
            Kind::Binary { .. } if *charset != Charset::Binary => field.kind = Kind::Text,
            _ => {}
        }
    }
    let key = parts
        .numbers(part::KEY)
        .into_iter()
        .chain(parts.numbers(part::KEY_WITH_PREFIXES).into_iter().step_by(2));
    key.map(|index| Some(fields.get(index)?.name.clone())).collect()
}
