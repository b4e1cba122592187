//! Conversions between types, as in PostgreSQL's `pg_cast`.
//!
//! Besides the listed casts, every type converts to and from the text types through its text form.
//! Arrays convert element by element, and records field by field in order.

use sql_types::jsonb::Value;
use sql_types::{
    Datum, Error, Field, Interval, Jsonb, Modifier, Numeric, ObjectKind, Result, SqlState, Time,
    Type, Zone, text,
};

use crate::{Context, environment};

/// A place where a cast may be applied. A later context also permits the casts of earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CastContext {
    /// In any expression.
    Implicit,
    /// When a value is assigned to a column.
    Assignment,
    /// Only with `CAST` or `::`.
    Explicit,
}

/// Returns the first context in which `from` converts to `to`, or `None` if there is no such cast.
pub fn context(from: &Type, to: &Type) -> Option<CastContext> {
    use CastContext::{Assignment, Explicit, Implicit};

    if let (Some(from), Some(to)) = (number_rank(from), number_rank(to)) {
        return Some(if from <= to { Implicit } else { Assignment });
    }
    match (from, to) {
        _ if from == to => Some(Implicit),
        (Type::Unknown, _)
        | (Type::Date, Type::Timestamp | Type::TimestampTz)
        | (Type::Timestamp, Type::TimestampTz)
        | (Type::Time, Type::Interval) => Some(Implicit),
        (Type::Timestamp | Type::TimestampTz, Type::Date | Type::Time)
        | (Type::TimestampTz, Type::Timestamp)
        | (Type::Interval, Type::Time) => Some(Assignment),
        (Type::Bool, Type::Int4) | (Type::Int4 | Type::Jsonb, Type::Bool) => Some(Explicit),
        (Type::Jsonb, _) if number_rank(to).is_some() => Some(Explicit),
        (Type::Int2 | Type::Int4 | Type::Int8, Type::Oid | Type::Reg(_))
        | (Type::Oid, Type::Reg(_))
        | (Type::Reg(_), Type::Oid)
        | (Type::Text | Type::Varchar, Type::Reg(ObjectKind::Relation))
        | (Type::InternalChar, Type::Text) => Some(Implicit),
        (Type::Oid | Type::Reg(_), Type::Int4 | Type::Int8)
        | (Type::Text | Type::Varchar | Type::Char, Type::InternalChar)
        | (Type::Name, Type::Varchar | Type::Char)
        | (Type::Json, Type::Jsonb)
        | (Type::Jsonb, Type::Json) => Some(Assignment),
        (Type::Int2Vector | Type::OidVector, Type::Array(to)) => {
            context(from.vector_element()?, to)
        }
        (Type::Array(from), Type::Array(to)) => context(from, to),
        (Type::Record(from), Type::Record(to)) if from.len() == to.len() => {
            let mut pairs = from.iter().zip(to.iter());
            pairs.try_fold(Implicit, |last, (from, to)| Some(last.max(context(&from.ty, &to.ty)?)))
        }
        _ if is_text(from) && is_text(to) => Some(Implicit),
        _ if is_text(to) => Some(Assignment),
        _ if is_text(from) => Some(Explicit),
        _ => None,
    }
}

/// Converts `value` and applies `modifier`. Only an explicit cast truncates text that is too long.
pub fn apply(
    value: &Datum,
    from: &Type,
    to: &Type,
    modifier: Option<Modifier>,
    is_explicit: bool,
    zone: &Zone,
) -> Result<Datum> {
    let converted = match (value, from, to) {
        (Datum::Null, ..) => return Ok(Datum::Null),
        _ if from == to => value.clone(),
        (Datum::Array(elements), Type::Array(from), Type::Array(to)) => {
            let elements =
                elements.iter().map(|item| apply(item, from, to, None, is_explicit, zone));
            Datum::Array(elements.collect::<Result<_>>()?)
        }
        (Datum::Record(values), Type::Record(from), Type::Record(to)) => {
            convert_record(values, from, to, is_explicit, zone)?
        }
        (_, Type::Int2Vector | Type::OidVector, Type::Array(_)) => {
            let (array, from) = vector_as_array(value, from)?;
            apply(&array, &from, to, None, is_explicit, zone)?
        }
        (_, Type::Oid | Type::Reg(_), Type::Int4) => value.as_oid()?.cast_signed().into(),
        // The conversion may belong to a comparison, where PostgreSQL accepts any value.
        _ if !is_explicit && widens_to_timestamp(from, to) => {
            convert(value, to, zone).map_err(|_| {
                let feature = format!("an implicit cast of a value beyond the range of {to}");
                Error::unsupported(feature, "use 'infinity' or '-infinity'")
            })?
        }
        _ => convert(value, to, zone)?,
    };
    match modifier {
        Some(modifier) => constrain(&converted, modifier, is_explicit),
        None => Ok(converted),
    }
}

/// Converts `value` to `to`, which is a type such as `regclass` for objects of `kind`, or its array.
pub fn to_object(
    value: &Datum,
    from: &Type,
    to: &Type,
    kind: ObjectKind,
    context: &Context,
) -> Result<Datum> {
    let value = match (value, from, to) {
        (Datum::Text(_), Type::Int2Vector | Type::OidVector, _) => vector_as_array(value, from)?.0,
        (Datum::Text(_) | Datum::Char(_), _, Type::Array(_)) => {
            text::parse(value.as_text()?, &Type::Text.array(), context.zone())?
        }
        _ => value.clone(),
    };
    environment::cast_to_object(&value, kind, context.environment()?)
}

/// Converts an integer to an `oid`. As in PostgreSQL, a negative `integer` wraps around.
pub(crate) fn to_oid(value: &Datum) -> Result<u32> {
    match value {
        Datum::Int2(value) => Ok(i32::from(*value).cast_unsigned()),
        Datum::Int4(value) => Ok(value.cast_unsigned()),
        Datum::Reg(object) => Ok(object.oid),
        _ => value.as_int8()?.try_into().map_err(|_| out_of_range(&Type::Oid)),
    }
}

/// Returns the elements of an `int2vector` or an `oidvector` as an array, and its type.
fn vector_as_array(value: &Datum, ty: &Type) -> Result<(Datum, Type)> {
    let element = ty.vector_element().ok_or_else(|| no_cast(ty))?;
    let items = text::catalog::vector_items(value.as_text()?, element)?;
    Ok((Datum::Array(items.into()), element.clone().array()))
}

/// Returns whether a cast is one of the implicit casts to a timestamp. They fail only for a value
/// that is out of range, with an error that depends on whether the cast is explicit.
pub fn widens_to_timestamp(from: &Type, to: &Type) -> bool {
    matches!(
        (from, to),
        (Type::Date, Type::Timestamp | Type::TimestampTz) | (Type::Timestamp, Type::TimestampTz)
    )
}

/// Returns the position of a number type in the chain of implicit casts.
fn number_rank(ty: &Type) -> Option<u8> {
    match ty {
        Type::Int2 => Some(0),
        Type::Int4 => Some(1),
        Type::Int8 => Some(2),
        Type::Numeric => Some(3),
        Type::Float4 => Some(4),
        Type::Float8 => Some(5),
        _ => None,
    }
}

fn is_text(ty: &Type) -> bool {
    matches!(ty, Type::Text | Type::Varchar | Type::Char | Type::Name)
}

fn convert_record(
    values: &[Datum],
    from: &[Field],
    to: &[Field],
    is_explicit: bool,
    zone: &Zone,
) -> Result<Datum> {
    let mut converted = Vec::with_capacity(values.len());
    for (value, (from, to)) in values.iter().zip(from.iter().zip(to)) {
        converted.push(apply(value, &from.ty, &to.ty, to.modifier, is_explicit, zone)?);
    }
    Ok(Datum::Record(converted.into()))
}

/// Converts a value that is not null to another type.
fn convert(value: &Datum, to: &Type, zone: &Zone) -> Result<Datum> {
    Ok(match (value, to) {
        (Datum::Text(_), Type::Text | Type::Varchar | Type::Name) => value.clone(),
        (Datum::Char(text), Type::Text | Type::Varchar | Type::Name) => {
            text.trim_end_matches(' ').into()
        }
        (Datum::Text(_) | Datum::Char(_), _) => text::parse(value.as_text()?, to, zone)?,
        // The output function writes `t` and `f` instead.
        (Datum::Bool(value), Type::Text | Type::Varchar) => boolean_text(*value).into(),
        (Datum::Bool(value), Type::Char) => Datum::Char(boolean_text(*value).into()),
        (_, Type::Text | Type::Varchar | Type::Name | Type::Json) => {
            text::to_string(value, zone)?.into()
        }
        (_, Type::Char) => Datum::Char(text::to_string(value, zone)?.into()),

        (_, Type::Oid) => Datum::oid(to_oid(value)?),
        (Datum::Reg(object), _) => from_integer(object.oid.into(), to)?,
        (Datum::Bool(value), Type::Int4) => i32::from(*value).into(),
        (Datum::Int4(value), Type::Bool) => (*value != 0).into(),
        (Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_), _) => {
            from_integer(value.as_integer()?, to)?
        }
        // A float converts to as many decimal digits as its type guarantees.
        (Datum::Float4(value), Type::Numeric) => Numeric::from_f32(*value).into(),
        (Datum::Float8(value), Type::Numeric) => Numeric::from_f64(*value).into(),
        (Datum::Float4(value), _) => from_float(f64::from(*value), to)?,
        (Datum::Float8(value), _) => from_float(*value, to)?,
        (Datum::Numeric(value), _) => from_numeric(value, to)?,
        (Datum::Jsonb(value), _) => from_jsonb(value, to)?,

        (Datum::Date(date), _) => convert(&Datum::Timestamp(date.timestamp()?), to, zone)?,
        (Datum::TimestampTz(utc), _) => convert(&Datum::Timestamp(utc.to_local(zone)?), to, zone)?,
        (Datum::Timestamp(_), Type::Timestamp) => value.clone(),
        (Datum::Timestamp(local), Type::TimestampTz) => Datum::TimestampTz(local.to_utc(zone)?),
        (Datum::Timestamp(local), Type::Date) => local.date()?.into(),
        (Datum::Timestamp(local), Type::Time) => local.time().into(),
        (Datum::Time(time), Type::Interval) => Interval::from_micros(time.0).into(),
        (Datum::Interval(interval), Type::Time) => Time::from_interval(*interval).into(),
        _ => return Err(no_cast(to)),
    })
}

fn boolean_text(value: bool) -> &'static str {
    if value { "true" } else { "false" }
}

fn from_integer(value: i64, to: &Type) -> Result<Datum> {
    Ok(match to {
        Type::Int2 => Datum::Int2(value.try_into().map_err(|_| out_of_range(to))?),
        Type::Int4 => Datum::Int4(value.try_into().map_err(|_| out_of_range(to))?),
        Type::Int8 => Datum::Int8(value),
        Type::Numeric => Datum::Numeric(value.into()),
        Type::Float4 => Datum::Float4(value as f32),
        Type::Float8 => Datum::Float8(value as f64),
        _ => return Err(no_cast(to)),
    })
}

fn from_float(value: f64, to: &Type) -> Result<Datum> {
    /// 2^63, which unlike `i64::MAX` is exact as a float.
    const INT8_LIMIT: f64 = -(i64::MIN as f64);

    match to {
        Type::Float8 => Ok(Datum::Float8(value)),
        Type::Float4 => {
            let narrow = value as f32;
            let overflows = narrow.is_infinite() && value.is_finite();
            let underflows = narrow == 0.0 && value != 0.0;
            if overflows || underflows { Err(out_of_range(to)) } else { Ok(Datum::Float4(narrow)) }
        }
        _ => {
            let rounded = value.round_ties_even();
            if !(-INT8_LIMIT..INT8_LIMIT).contains(&rounded) {
                return Err(out_of_range(to));
            }
            from_integer(rounded as i64, to)
        }
    }
}

fn from_numeric(value: &Numeric, to: &Type) -> Result<Datum> {
    match to {
        Type::Numeric => Ok(Datum::Numeric(value.clone())),
        Type::Float4 => value.to_f32().map(Datum::Float4),
        Type::Float8 => value.to_f64().map(Datum::Float8),
        _ if !value.is_finite() => {
            let message = format!("cannot convert NaN or infinity to {to}");
            Err(Error::new(SqlState::FeatureNotSupported, message))
        }
        _ => from_integer(value.to_i64().map_err(|_| out_of_range(to))?, to),
    }
}

fn from_jsonb(value: &Jsonb, to: &Type) -> Result<Datum> {
    match value.value() {
        Value::Bool(value) if *to == Type::Bool => Ok(Datum::Bool(*value)),
        Value::Number(number) if *to != Type::Bool => from_numeric(number, to),
        _ => {
            let message = format!("cannot cast jsonb {} to type {to}", value.type_name());
            Err(Error::new(SqlState::InvalidParameterValue, message))
        }
    }
}

fn constrain(value: &Datum, modifier: Modifier, is_explicit: bool) -> Result<Datum> {
    Ok(match (value, modifier) {
        (Datum::Null, _) => Datum::Null,
        (Datum::Array(elements), _) => {
            if let Modifier::Length(length) = modifier {
                let padded = elements.iter().filter(|item| matches!(item, Datum::Char(_)));
                text::check_size(padded.count().saturating_mul(length as usize))?;
            }
            let elements = elements.iter().map(|item| constrain(item, modifier, is_explicit));
            Datum::Array(elements.collect::<Result<_>>()?)
        }
        (Datum::Numeric(value), Modifier::Decimal { precision, scale }) => {
            value.constrain(precision, scale)?.into()
        }
        (Datum::Text(text), Modifier::Length(length)) => {
            let kept = truncate(text, &Type::Varchar, length, is_explicit)?;
            if kept.len() == text.len() { value.clone() } else { kept.into() }
        }
        (Datum::Char(text), Modifier::Length(length)) => {
            let kept = truncate(text, &Type::Char, length, is_explicit)?;
            let padding = " ".repeat(length as usize - kept.chars().count());
            if kept.len() == text.len() && padding.is_empty() {
                value.clone()
            } else {
                Datum::Char([kept, &padding].concat().into())
            }
        }
        (Datum::Time(time), Modifier::Precision(digits)) => time.round(digits)?.into(),
        (Datum::Interval(interval), Modifier::Precision(digits)) => interval.round(digits)?.into(),
        (Datum::Timestamp(local), Modifier::Precision(digits)) => {
            Datum::Timestamp(local.round(digits)?)
        }
        (Datum::TimestampTz(utc), Modifier::Precision(digits)) => {
            Datum::TimestampTz(utc.round(digits)?)
        }
        _ => return Err(Error::internal(format_args!("{modifier:?} does not apply to a value"))),
    })
}

/// Returns at most `length` characters. Unless the cast is explicit, only spaces may be removed.
fn truncate<'a>(text: &'a str, ty: &Type, length: u32, is_explicit: bool) -> Result<&'a str> {
    let Some((end, _)) = text.char_indices().nth(length as usize) else { return Ok(text) };
    let (kept, excess) = text.split_at(end);
    if is_explicit || excess.bytes().all(|byte| byte == b' ') {
        return Ok(kept);
    }
    let message = format!("value too long for type {ty}({length})");
    Err(Error::new(SqlState::StringDataRightTruncation, message).with_value(text))
}

fn out_of_range(ty: &Type) -> Error {
    Error::out_of_range(&ty.to_string())
}

fn no_cast(to: &Type) -> Error {
    Error::internal(format_args!("a value has no cast to {to}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the text of the result, or the SQLSTATE.
    fn cast(input: &str, from: &Type, to: &Type, modifier: Option<Modifier>) -> String {
        let zone = Zone::parse("Europe/Prague").unwrap();
        let value = text::parse(input, from, &zone).unwrap();
        match apply(&value, from, to, modifier, false, &zone) {
            Ok(Datum::Null) => "NULL".to_owned(),
            Ok(value) => text::to_string(&value, &zone).unwrap(),
            Err(error) => error.state().code().to_owned(),
        }
    }

    fn record(ty: Type) -> Type {
        Type::Record([Field::new("a", ty)].into())
    }

    #[test]
    fn reports_contexts() {
        use CastContext::{Assignment, Explicit, Implicit};
        for (from, to, expected) in [
            (Type::Numeric, Type::Float4, Some(Implicit)),
            (Type::Float4, Type::Numeric, Some(Assignment)),
            (Type::Char, Type::Text, Some(Implicit)),
            (Type::Uuid, Type::Varchar, Some(Assignment)),
            (Type::Text.array(), Type::Date.array(), Some(Explicit)),
            (record(Type::Int8), record(Type::Int2), Some(Assignment)),
            (Type::Int8, Type::Bool, None),
            (Type::Int4, Type::Jsonb, None),
            (Type::Date, Type::Time, None),
            (Type::Int4.array(), Type::Int4, None),
        ] {
            assert_eq!(context(&from, &to), expected, "{from} to {to}");
        }
    }

    #[test]
    fn converts_as_postgresql() {
        for (input, from, to, expected) in [
            ("32768", Type::Int4, Type::Int2, "22003"),
            ("2.5", Type::Float8, Type::Int4, "2"),
            ("2.5", Type::Numeric, Type::Int4, "3"),
            ("9223372036854775807", Type::Float8, Type::Int8, "22003"),
            ("NaN", Type::Float8, Type::Int4, "22003"),
            ("NaN", Type::Numeric, Type::Int4, "0A000"),
            ("1e-300", Type::Float8, Type::Float4, "22003"),
            ("0.1", Type::Float4, Type::Numeric, "0.1"),
            ("t", Type::Bool, Type::Text, "true"),
            ("a  ", Type::Char, Type::Varchar, "a"),
            ("1 ", Type::Char, Type::Bytea, r"\x3120"),
            ("1.5", Type::Jsonb, Type::Int2, "2"),
            ("null", Type::Jsonb, Type::Int4, "22023"),
            ("2020-01-01 23:30+00", Type::TimestampTz, Type::Date, "2020-01-02"),
            ("2020-07-01", Type::Date, Type::TimestampTz, "2020-07-01 00:00:00+02"),
            ("infinity", Type::Timestamp, Type::Time, "NULL"),
            ("-1 hour", Type::Interval, Type::Time, "23:00:00"),
            ("{t,NULL}", Type::Bool.array(), Type::Text.array(), "{true,NULL}"),
            ("{t}", Type::Bool.array(), Type::Text, "{t}"),
            ("(1.5)", record(Type::Numeric), record(Type::Int4), "(2)"),
        ] {
            assert_eq!(cast(input, &from, &to, None), expected, "{input} to {to}");
        }
    }

    #[test]
    fn applies_modifiers() {
        let decimal = Modifier::Decimal { precision: 3, scale: 1 };
        for (input, to, modifier, expected) in [
            ("é", Type::Char, Modifier::Length(3), "é  "),
            ("éé  ", Type::Varchar, Modifier::Length(3), "éé "),
            ("abcd", Type::Varchar, Modifier::Length(3), "22001"),
            ("{1.25,NULL}", Type::Numeric.array(), decimal, "{1.3,NULL}"),
            ("100", Type::Numeric, decimal, "22003"),
            ("10:00:00.55", Type::Time, Modifier::Precision(1), "10:00:00.6"),
        ] {
            assert_eq!(cast(input, &Type::Text, &to, Some(modifier)), expected, "{input}");
        }
        assert_eq!(constrain(&"abcd".into(), Modifier::Length(3), true), Ok("abc".into()));
    }
}
