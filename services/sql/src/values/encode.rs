//! Writes values in the binary format.

use std::fmt::Write as _;

use bytes::{BufMut as _, BytesMut};
use sql_types::text::catalog::vector_items;
use sql_types::{Datum, Error, Result, SqlState, Type};

use super::{EPOCH_DAYS, EPOCH_MICROS, JSONB_VERSION, NULL, numeric};

/// The encoded size of a row. Its values can share memory, so it may exceed the query's limit.
const MAX_ROW_BYTES: usize = 256 << 20;

/// Appends `value`, which must not be null.
pub(crate) fn encode(value: &Datum, ty: &Type, out: &mut BytesMut) -> Result<()> {
    match ty {
        Type::Bool => out.put_u8(value.as_bool()?.into()),
        Type::Int2 => out.put_i16(value.as_int2()?),
        Type::Int4 => out.put_i32(value.as_int4()?),
        Type::Int8 => out.put_i64(value.as_int8()?),
        Type::Float4 => out.put_f32(value.as_float4()?),
        Type::Float8 => out.put_f64(value.as_float8()?),
        Type::Numeric => numeric::encode(value.as_numeric()?, out),
        Type::Unknown | Type::Text | Type::Varchar | Type::Char | Type::Name | Type::Json => {
            out.put_slice(value.as_text()?.as_bytes());
        }
        Type::InternalChar => out.put_u8(value.as_text()?.bytes().next().unwrap_or(0)),
        Type::Bytea => out.put_slice(value.as_bytea()?),
        Type::Date => {
            let date = value.as_date()?;
            out.put_i32(if date.is_finite() { date.0.saturating_sub(EPOCH_DAYS) } else { date.0 });
        }
        Type::Time => out.put_i64(value.as_time()?.0),
        Type::Timestamp | Type::TimestampTz => {
            let time = value.as_timestamp()?;
            out.put_i64(if time.is_finite() {
                time.0.saturating_sub(EPOCH_MICROS)
            } else {
                time.0
            });
        }
        Type::Interval => {
            let interval = value.as_interval()?;
            out.put_i64(interval.micros);
            out.put_i32(interval.days);
            out.put_i32(interval.months);
        }
        Type::Uuid => out.put_slice(&value.as_uuid()?.0),
        Type::Jsonb => {
            out.put_u8(JSONB_VERSION);
            write!(out, "{}", value.as_jsonb()?).map_err(Error::internal)?;
        }
        Type::Oid | Type::Reg(_) => out.put_u32(value.as_oid()?),
        Type::Array(element) => array(value.as_array()?, element, 1, out)?,
        Type::Int2Vector => vector(value, &Type::Int2, out)?,
        Type::OidVector => vector(value, &Type::Oid, out)?,
        Type::Record(fields) => {
            let start = out.len();
            out.put_u32(fields.len() as u32);
            for (value, field) in value.as_record()?.iter().zip(fields.iter()) {
                out.put_u32(field.ty.oid());
                with_null(out, value, |out| encode(value, &field.ty, out))?;
                check_row_size(out.len() - start)?;
            }
        }
    }
    Ok(())
}

fn vector(value: &Datum, element: &Type, out: &mut BytesMut) -> Result<()> {
    array(&vector_items(value.as_text()?, element)?, element, 0, out)
}

fn array(items: &[Datum], element: &Type, first_index: i32, out: &mut BytesMut) -> Result<()> {
    let start = out.len();
    let has_dimension = !items.is_empty();
    out.put_u32(has_dimension.into());
    out.put_u32(items.iter().any(Datum::is_null).into());
    out.put_u32(element.oid());
    if has_dimension {
        out.put_u32(items.len() as u32);
        out.put_i32(first_index);
    }
    for item in items {
        with_null(out, item, |out| encode(item, element, out))?;
        check_row_size(out.len() - start)?;
    }
    Ok(())
}

/// Appends the length of a null, or else the length and the bytes that `write` gives the value.
pub(crate) fn with_null(
    out: &mut BytesMut,
    value: &Datum,
    write: impl FnOnce(&mut BytesMut) -> Result<()>,
) -> Result<()> {
    if value.is_null() {
        out.put_i32(NULL);
        return Ok(());
    }
    with_length(out, 0, write)
}

/// Appends a length and then the bytes of `write`. The length is their number plus `extra_bytes`.
pub(crate) fn with_length(
    out: &mut BytesMut,
    extra_bytes: usize,
    write: impl FnOnce(&mut BytesMut) -> Result<()>,
) -> Result<()> {
    let field = out.len();
    out.put_u32(0);
    let content = out.len();
    write(out)?;
    let length = out.len() - content + extra_bytes;
    check_row_size(length)?;
    out[field..content].copy_from_slice(&(length as u32).to_be_bytes());
    Ok(())
}

pub(crate) fn check_row_size(bytes: usize) -> Result<()> {
    if bytes > MAX_ROW_BYTES {
        let message = format!("a row exceeds the limit of {} MiB", MAX_ROW_BYTES >> 20);
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(())
}
