//! Reads parameters in the binary format.

use sql_types::datetime::{MICROS_PER_DAY, out_of_range};
use sql_types::text::{self, catalog};
use sql_types::{
    Date, Datum, Error, Interval, Result, SqlState, Time, Timestamp, Type, Uuid, Zone,
};

use super::{EPOCH_DAYS, EPOCH_MICROS, JSONB_VERSION, NULL, malformed, numeric};
use crate::wire::utf8;

/// Decodes a value that is not null, and checks that it is in the range of its type.
pub(crate) fn decode(bytes: &[u8], ty: &Type) -> Result<Datum> {
    let parse = |bytes| text::parse(utf8(bytes)?, ty, Zone::utc());
    Ok(match ty {
        Type::Bool => Datum::Bool(exactly(bytes)? != [0]),
        Type::Int2 => i16::from_be_bytes(exactly(bytes)?).into(),
        Type::Int4 => i32::from_be_bytes(exactly(bytes)?).into(),
        Type::Int8 => i64::from_be_bytes(exactly(bytes)?).into(),
        Type::Float4 => f32::from_be_bytes(exactly(bytes)?).into(),
        Type::Float8 => f64::from_be_bytes(exactly(bytes)?).into(),
        Type::Numeric => numeric::decode(bytes)?.into(),
        Type::Unknown | Type::Text | Type::Varchar | Type::Char | Type::Name | Type::Json => {
            parse(bytes)?
        }
        Type::InternalChar if exactly(bytes)? == [0] => "".into(),
        Type::InternalChar => parse(bytes)?,
        Type::Bytea => Datum::Bytea(bytes.into()),
        Type::Date => date(i32::from_be_bytes(exactly(bytes)?))?.into(),
        Type::Time => time(i64::from_be_bytes(exactly(bytes)?))?.into(),
        Type::Timestamp => Datum::Timestamp(timestamp(i64::from_be_bytes(exactly(bytes)?))?),
        Type::TimestampTz => Datum::TimestampTz(timestamp(i64::from_be_bytes(exactly(bytes)?))?),
        Type::Interval => interval(bytes)?.into(),
        Type::Uuid => Uuid(exactly(bytes)?).into(),
        Type::Jsonb => parse(bytes.strip_prefix(&[JSONB_VERSION]).ok_or_else(malformed)?)?,
        Type::Oid => Datum::oid(u32::from_be_bytes(exactly(bytes)?)),
        Type::Reg(_) => catalog::unnamed_object(u32::from_be_bytes(exactly(bytes)?)),
        Type::Array(element) => Datum::Array(array(bytes, element, 1)?.into()),
        Type::Int2Vector => vector(bytes, &Type::Int2)?,
        Type::OidVector => vector(bytes, &Type::Oid)?,
        Type::Record(fields) => {
            let mut rest = bytes;
            if u32::from_be_bytes(take(&mut rest)?) as usize != fields.len() {
                return Err(malformed());
            }
            let values = fields.iter().map(|field| {
                check_oid(&mut rest, &field.ty)?;
                nullable(&mut rest, &field.ty)
            });
            let values = values.collect::<Result<_>>()?;
            exactly::<0>(rest)?;
            Datum::Record(values)
        }
    })
}

fn date(days: i32) -> Result<Date> {
    if !Date(days).is_finite() {
        return Ok(Date(days));
    }
    Date::from_days(i64::from(days) + i64::from(EPOCH_DAYS))
}

fn time(micros: i64) -> Result<Time> {
    if (0..=MICROS_PER_DAY).contains(&micros) {
        Ok(Time(micros))
    } else {
        Err(out_of_range("time"))
    }
}

fn timestamp(micros: i64) -> Result<Timestamp> {
    if !Timestamp(micros).is_finite() {
        return Ok(Timestamp(micros));
    }
    Timestamp::from_micros(i128::from(micros) + i128::from(EPOCH_MICROS))
}

fn interval(mut bytes: &[u8]) -> Result<Interval> {
    let micros = i64::from_be_bytes(take(&mut bytes)?);
    let days = i32::from_be_bytes(take(&mut bytes)?);
    let months = i32::from_be_bytes(exactly(bytes)?);
    Ok(Interval { months, days, micros })
}

fn vector(bytes: &[u8], element: &Type) -> Result<Datum> {
    let items = array(bytes, element, 0)?;
    let numbers = items.iter().map(|item| item.as_integer().map_err(|_| malformed()));
    Ok(catalog::vector(numbers.collect::<Result<Vec<_>>>()?))
}

fn array(mut bytes: &[u8], element: &Type, first_index: i32) -> Result<Vec<Datum>> {
    let dimensions = u32::from_be_bytes(take(&mut bytes)?);
    let _has_null: [u8; 4] = take(&mut bytes)?;
    check_oid(&mut bytes, element)?;
    let (count, lower_bound) = match dimensions {
        0 => (0, first_index),
        1 => (u32::from_be_bytes(take(&mut bytes)?), i32::from_be_bytes(take(&mut bytes)?)),
        _ => {
            return Err(Error::unsupported(
                "a multidimensional array",
                "use jsonb for nested lists",
            ));
        }
    };
    if count > 0 && lower_bound != first_index {
        return Err(Error::unsupported("an array with explicit bounds", "omit the bounds"));
    }
    let mut items = Vec::new();
    let mut memory_bytes = 0;
    for _ in 0..count {
        let item = nullable(&mut bytes, element)?;
        memory_bytes += size_of::<Datum>() + item.heap_size();
        text::check_size(memory_bytes)?;
        items.push(item);
    }
    exactly::<0>(bytes)?;
    Ok(items)
}

/// Reads the type of an array's elements or of a record's field.
fn check_oid(bytes: &mut &[u8], expected: &Type) -> Result<()> {
    let oid = u32::from_be_bytes(take(bytes)?);
    if oid != expected.oid() {
        let message = format!("binary data has the type with OID {oid} instead of {expected}");
        return Err(Error::new(SqlState::DatatypeMismatch, message));
    }
    Ok(())
}

fn nullable(bytes: &mut &[u8], ty: &Type) -> Result<Datum> {
    let length = i32::from_be_bytes(take(bytes)?);
    if length == NULL {
        return Ok(Datum::Null);
    }
    let length = usize::try_from(length).map_err(|_| malformed())?;
    decode(bytes.split_off(..length).ok_or_else(malformed)?, ty)
}

pub(super) fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N]> {
    exactly(bytes.split_off(..N).ok_or_else(malformed)?)
}

fn exactly<const N: usize>(bytes: &[u8]) -> Result<[u8; N]> {
    bytes.try_into().map_err(|_| malformed())
}
