//! Resolves the names of types.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use sql_expr::{Expr, ExprKind};
use sql_types::{Error, Field, Modifier, Result, SqlState, Type};
use sqlparser::ast::{self, ArrayElemTypeDef, DataType, IntervalFields, TypeModifier};

use super::coercion::array_type;
use super::{Context, hints};
use crate::syntax::{self, syntax_error};

const MAX_LENGTH: i64 = 10 << 20;
const MAX_DECIMAL_DIGITS: i64 = 1000;
const MAX_SECOND_DIGITS: u8 = 6;

/// Resolves the type of a column.
pub(crate) fn data_type(data_type: &DataType) -> Result<(Type, Option<Modifier>)> {
    storable(any_type(data_type)?)
}

/// Resolves a type, which can be one that only the system catalog has.
pub(crate) fn any_type(data_type: &DataType) -> Result<(Type, Option<Modifier>)> {
    if let DataType::Interval { fields: Some(fields), .. } = data_type
        && !matches!(fields, IntervalFields::Second | IntervalFields::DayToSecond)
    {
        return Err(Error::unsupported(format!("INTERVAL {fields} here"), "use the type interval"));
    }
    resolve(data_type)
}

fn storable((ty, modifier): (Type, Option<Modifier>)) -> Result<(Type, Option<Modifier>)> {
    if !ty.is_storable() {
        return Err(hints::undefined_type(&ty.element().unwrap_or(&ty).catalog_name()));
    }
    Ok((ty, modifier))
}

/// Returns the modifier that all values of an expression satisfy because it is a cast.
pub(crate) fn modifier(expr: &Expr) -> Option<Modifier> {
    match expr.kind {
        ExprKind::Cast { modifier, .. } => modifier,
        _ => None,
    }
}

/// Resolves a type. The caller applies the qualifier of an interval.
pub(super) fn cast_target(
    target: &DataType,
    context: &Context,
) -> Result<(Type, Option<Modifier>)> {
    let resolved = resolve(target)?;
    if context.has_environment() { Ok(resolved) } else { storable(resolved) }
}

fn resolve(target: &DataType) -> Result<(Type, Option<Modifier>)> {
    match target {
        DataType::Custom(name, modifiers) => {
            named(name, modifiers).map_err(|error| error.at(syntax::name_location(name)))
        }
        DataType::Interval { precision, .. } => Ok((Type::Interval, precision.map(second_digits))),
        DataType::Array(ArrayElemTypeDef::SquareBracket(element, _)) => {
            let (element, modifier) = any_type(element)?;
            Ok((array_type(element)?, modifier))
        }
        DataType::Struct(fields, _) => Ok((record(fields)?, None)),
        _ => Err(Error::internal("the parser returned an unexpected type")),
    }
}

fn named(name: &ast::ObjectName, modifiers: &[TypeModifier]) -> Result<(Type, Option<Modifier>)> {
    let name = syntax::fold_parts(name).join(".");
    let ty = Type::from_catalog_name(&name).ok_or_else(|| hints::undefined_type(&name))?;
    let modifier = match (&ty, modifiers) {
        (_, []) => return Ok((ty, None)),
        (Type::Numeric, [precision, scale @ ..]) if scale.len() <= 1 => {
            let precision = bounded(precision, 1..=MAX_DECIMAL_DIGITS, "precision")?;
            let scale = match scale.first() {
                Some(scale) => bounded(scale, -MAX_DECIMAL_DIGITS..=MAX_DECIMAL_DIGITS, "scale")?,
                None => 0,
            };
            Modifier::Decimal { precision, scale }
        }
        (Type::Varchar | Type::Char, [length]) => {
            Modifier::Length(bounded(length, 1..=MAX_LENGTH, "length")?)
        }
        (Type::Time | Type::Timestamp | Type::TimestampTz, [digits]) => {
            second_digits(bounded(digits, 0..=i64::from(i32::MAX), "precision")?)
        }
        (Type::Numeric, _) => {
            let message = "type numeric takes a precision and a scale";
            return Err(Error::new(SqlState::InvalidParameterValue, message));
        }
        _ => return Err(syntax_error(format!("invalid modifier for type {ty}"))),
    };
    Ok((ty, Some(modifier)))
}

fn bounded<T: TryFrom<i64>>(
    modifier: &TypeModifier,
    range: RangeInclusive<i64>,
    what: &str,
) -> Result<T> {
    let number = modifier.to_string().parse::<i64>().ok().filter(|number| range.contains(number));
    number.and_then(|number| T::try_from(number).ok()).ok_or_else(|| {
        let message = format!("{what} must be between {} and {}", range.start(), range.end());
        Error::new(SqlState::InvalidParameterValue, message)
    })
}

/// As in PostgreSQL, a larger precision is reduced to the maximum.
pub(super) fn second_digits(digits: u64) -> Modifier {
    Modifier::Precision(u8::try_from(digits).unwrap_or(u8::MAX).min(MAX_SECOND_DIGITS))
}

fn record(definitions: &[ast::StructField]) -> Result<Type> {
    let mut names = HashSet::new();
    let mut fields = Vec::new();
    for definition in definitions {
        let identifier = definition.field_name.as_ref();
        let name = identifier.map_or_default(syntax::fold);
        if !names.insert(name.clone()) {
            let message = format!("field \"{name}\" is specified more than once");
            let location = identifier.and_then(|identifier| syntax::start(identifier.span));
            return Err(Error::new(SqlState::DuplicateColumn, message).at(location));
        }
        let (ty, modifier) = data_type(&definition.field_type)?;
        fields.push(Field { name, ty, modifier });
    }
    Ok(Type::Record(fields.into()))
}
