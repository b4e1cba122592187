//! Conversion of values from and to text, as PostgreSQL's input and output functions do it.
//!
//! This is the format of literals and of query results. A cast to `text` differs for two types: it
//! spells out a `boolean`, and removes the padding of a `char`.

mod array;
pub mod bytea;
pub mod catalog;
mod record;
#[cfg(test)]
mod tests;

use std::fmt::{self, Write};

use crate::{
    Date, Datum, Error, Interval, Jsonb, MAX_VALUE_BYTES, Numeric, Result, SqlState, Time,
    Timestamp, Type, Uuid, Zone, float,
};

/// Parses a value of type `ty`. `zone` applies to a `timestamptz` that does not state its own.
///
/// A type such as `regclass` accepts only a number here, because a name needs the catalog.
pub fn parse(text: &str, ty: &Type, zone: &Zone) -> Result<Datum> {
    Ok(match ty {
        Type::Unknown | Type::Text | Type::Varchar | Type::Name => Datum::from(reject_nul(text)?),
        Type::Char => Datum::Char(reject_nul(text)?.into()),
        Type::Bool => Datum::Bool(parse_bool(text)?),
        Type::Int2 => Datum::Int2(parse_integer(text, ty)?),
        Type::Int4 => Datum::Int4(parse_integer(text, ty)?),
        Type::Int8 => Datum::Int8(parse_integer(text, ty)?),
        Type::Float4 => Datum::Float4(float::parse4(text)?),
        Type::Float8 => Datum::Float8(float::parse8(text)?),
        Type::Numeric => Datum::Numeric(Numeric::parse(text)?),
        Type::Bytea => Datum::from(bytea::parse(text)?),
        Type::Date => Datum::Date(Date::parse(text)?),
        Type::Time => Datum::Time(Time::parse(text)?),
        Type::Timestamp => Datum::Timestamp(Timestamp::parse(text)?),
        Type::TimestampTz => Datum::TimestampTz(Timestamp::parse_tz(text, zone)?),
        Type::Interval => Datum::Interval(Interval::parse(text)?),
        Type::Uuid => Datum::Uuid(Uuid::parse(text)?),
        Type::Jsonb => Datum::Jsonb(Jsonb::parse(text)?),
        Type::Array(element) => array::parse(text, element, zone)?,
        Type::Record(fields) => record::parse(text, fields, zone)?,
        Type::Oid => Datum::oid(catalog::parse_oid(text)?),
        Type::Reg(_) => catalog::unnamed_object(catalog::parse_oid(text)?),
        Type::InternalChar => catalog::parse_char(text)?,
        Type::Json => Jsonb::parse(text).map(|_| Datum::from(text))?,
        Type::Int2Vector => catalog::parse_vector(text, &Type::Int2)?,
        Type::OidVector => catalog::parse_vector(text, &Type::Oid)?,
    })
}

/// Appends the text of `value`, which must not be null.
pub fn write(value: &Datum, zone: &Zone, out: &mut String) -> Result<()> {
    match value {
        Datum::Null => return Err(Error::internal("null has no text form")),
        Datum::Bool(value) => out.push(if *value { 't' } else { 'f' }),
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => {
            out.push_str(itoa::Buffer::new().format(value.as_integer()?));
        }
        Datum::Float4(value) => float::write4(*value, out),
        Datum::Float8(value) => float::write8(*value, out),
        Datum::Numeric(value) => display(value, out)?,
        Datum::Text(text) => out.push_str(text),
        Datum::Char(text) => out.push_str(text),
        Datum::Reg(object) => out.push_str(&object.name),
        Datum::Bytea(bytes) => bytea::write(bytes, out),
        Datum::Date(value) => display(value, out)?,
        Datum::Time(value) => display(value, out)?,
        Datum::Timestamp(value) => display(value, out)?,
        Datum::TimestampTz(value) => value.write_tz(zone, out)?,
        Datum::Interval(value) => display(value, out)?,
        Datum::Uuid(value) => display(value, out)?,
        Datum::Jsonb(value) => display(value, out)?,
        Datum::Array(items) => array::write(items, zone, out)?,
        Datum::Record(fields) => record::write(fields, zone, out)?,
    }
    Ok(())
}

/// Returns the text of `value`, which must not be null.
pub fn to_string(value: &Datum, zone: &Zone) -> Result<String> {
    let mut text = String::new();
    write(value, zone, &mut text)?;
    Ok(text)
}

/// Returns `text` unless it contains a NUL character, which SQL's text types cannot hold.
pub fn reject_nul(text: &str) -> Result<&str> {
    if text.as_bytes().contains(&0) {
        let message = "invalid byte sequence for encoding \"UTF8\": 0x00";
        return Err(Error::new(SqlState::CharacterNotInRepertoire, message));
    }
    Ok(text)
}

/// Rejects a result that is larger than [`MAX_VALUE_BYTES`].
#[inline]
pub fn check_size(bytes: usize) -> Result<()> {
    if bytes > MAX_VALUE_BYTES {
        let message = format!("a value exceeds the limit of {} MiB", MAX_VALUE_BYTES >> 20);
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(())
}

/// Parses a `boolean`. A word may be abbreviated as long as it remains unambiguous.
pub fn parse_bool(text: &str) -> Result<bool> {
    const WORDS: [(&str, bool); 8] = [
        ("true", true),
        ("false", false),
        ("yes", true),
        ("no", false),
        ("on", true),
        ("off", false),
        ("1", true),
        ("0", false),
    ];
    let given = text.trim_matches(is_space);
    let mut candidates = WORDS.iter().filter(|(word, _)| {
        word.get(..given.len()).is_some_and(|prefix| prefix.eq_ignore_ascii_case(given))
    });
    match (candidates.next(), candidates.next()) {
        (Some(&(_, value)), None) => Ok(value),
        _ => Err(invalid_syntax(&Type::Bool, text)),
    }
}

fn parse_integer<T: TryFrom<i64>>(text: &str, ty: &Type) -> Result<T> {
    let out_of_range = || Error::out_of_range(&ty.to_string()).with_value(text);
    let trimmed = text.trim_matches(is_space);
    let unsigned = trimmed.strip_prefix(['-', '+']).unwrap_or(trimmed);
    let digits = unsigned.bytes().take_while(u8::is_ascii_digit).count();

    // The negative range is the larger one. Leaving it is reported before trailing characters are.
    let negated = unsigned
        .bytes()
        .take(digits)
        .try_fold(0_i64, |sum, digit| sum.checked_mul(10)?.checked_sub(i64::from(digit - b'0')))
        .filter(|&negated| T::try_from(negated).is_ok())
        .ok_or_else(out_of_range)?;
    if digits == 0 || digits < unsigned.len() {
        return Err(invalid_syntax(ty, text));
    }
    let value = if trimmed.starts_with('-') { Some(negated) } else { negated.checked_neg() };
    value.and_then(|value| T::try_from(value).ok()).ok_or_else(out_of_range)
}

fn display(value: &dyn fmt::Display, out: &mut String) -> Result<()> {
    write!(out, "{value}").map_err(Error::internal)
}

/// Tests as C's `isspace` does, which includes the vertical tab.
fn is_space(character: char) -> bool {
    matches!(character, ' ' | '\t'..='\r')
}

/// Returns the byte that two hexadecimal digits denote.
pub(crate) fn hex_byte(high: u8, low: u8) -> Option<u8> {
    let value = char::from(high).to_digit(16)? * 16 + char::from(low).to_digit(16)?;
    u8::try_from(value).ok()
}

pub(crate) fn invalid_syntax(ty: &Type, text: &str) -> Error {
    Error::new(SqlState::InvalidTextRepresentation, format!("invalid input syntax for type {ty}"))
        .with_value(text)
}
