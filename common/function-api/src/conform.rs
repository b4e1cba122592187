//! Checks values against their declared types, and converts between kinds of numbers.
//!
//! Arguments are checked leniently, because a record may have more fields than a function needs.
//! Results are checked strictly: a double never becomes a decimal, and no field is dropped.

use std::borrow::Cow;

use crate::{Mismatch, Type, Value};

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Argument,
    Result,
}

impl Type {
    /// # Errors
    /// If `value` cannot be an argument of this type.
    pub fn conform_argument(&self, value: &mut Value<'_>) -> Result<(), Mismatch> {
        conform(self, value, Role::Argument)
    }

    /// # Errors
    /// If `value` cannot be a result of this type.
    pub fn conform_result(&self, value: &mut Value<'_>) -> Result<(), Mismatch> {
        conform(self, value, Role::Result)
    }
}

fn conform(ty: &Type, value: &mut Value<'_>, role: Role) -> Result<(), Mismatch> {
    match (ty, &mut *value) {
        (Type::Dyn, _)
        | (_, Value::Null)
        | (Type::Bool, Value::Bool(_))
        | (Type::Double, Value::Double(_))
        | (Type::String, Value::String(_))
        | (Type::Bytes, Value::Bytes(_))
        | (Type::Timestamp, Value::Timestamp(_)) => Ok(()),
        (_, Value::Tracked(_, inner)) => {
            *value = std::mem::take(inner);
            conform(ty, value, role)
        }
        (Type::List(element), Value::List(items)) => items
            .iter_mut()
            .try_for_each(|item| conform(element, item, role))
            .map_err(|error| error.within("[]")),
        (Type::Map(element), Value::Map(entries)) => entries
            .iter_mut()
            .try_for_each(|(_, item)| conform(element, item, role))
            .map_err(|error| error.within("[]")),
        (Type::Record(fields), Value::Map(entries)) => {
            conform_fields(fields, entries, role)?;
            let is_declared = |name: &str| fields.iter().any(|(field, _)| field == name);
            if role == Role::Result
                && let Some((name, _)) = entries.iter().find(|(name, _)| !is_declared(name))
            {
                return Err(Mismatch::unknown_field(ty, name));
            }
            Ok(())
        }
        _ => {
            *value = convert_number(ty, value, role).map_err(|found| Mismatch::new(ty, found))?;
            Ok(())
        }
    }
}

/// Missing fields become null.
fn conform_fields(
    fields: &[(String, Type)],
    entries: &mut Vec<(Cow<'_, str>, Value<'_>)>,
    role: Role,
) -> Result<(), Mismatch> {
    for (name, ty) in fields {
        match entries.iter_mut().find(|(key, _)| key == name) {
            Some((_, value)) => {
                conform(ty, value, role).map_err(|error| error.within(name).within("."))?;
            }
            None => entries.push((name.clone().into(), Value::Null)),
        }
    }
    Ok(())
}

/// The error describes the value.
fn convert_number(
    ty: &Type,
    value: &Value<'_>,
    role: Role,
) -> Result<Value<'static>, &'static str> {
    match (ty, value) {
        (Type::BigInt, _) if role == Role::Argument => {
            Ok(Value::BigInt(to_int(value)?.to_string()))
        }
        (Type::Int | Type::BigInt, _) => to_int(value).map(Value::Int),
        (Type::Double, Value::Int(int)) => Ok(Value::Double(*int as f64)),
        (Type::Double, Value::BigInt(digits) | Value::Decimal(digits))
            if role == Role::Argument =>
        {
            digits.parse().map(Value::Double).map_err(|_| value.kind())
        }
        (Type::Decimal(places), Value::Int(int)) => to_decimal(&int.to_string(), *places),
        (Type::Decimal(places), Value::BigInt(digits) | Value::Decimal(digits)) => {
            to_decimal(digits, *places)
        }
        _ => Err(value.kind()),
    }
}

fn to_int(value: &Value<'_>) -> Result<i64, &'static str> {
    match value {
        Value::Int(int) => Ok(*int),
        Value::BigInt(digits) => digits.parse().map_err(|_| "an integer beyond 64 bits"),
        Value::Double(double) => match Value::number(*double) {
            Value::Int(int) => Ok(int),
            _ if double.fract() == 0.0 => {
                Err("a double beyond 2^53, which may be rounded; use BigInt")
            }
            _ => Err(value.kind()),
        },
        _ => Err(value.kind()),
    }
}

fn to_decimal(digits: &str, places: Option<u16>) -> Result<Value<'static>, &'static str> {
    let Some(places) = places.map(usize::from) else {
        return Ok(Value::Decimal(digits.to_owned()));
    };
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let fraction = fraction.trim_end_matches('0');
    if fraction.len() > places {
        return Err("a decimal with more places; round it");
    }
    let point = if places == 0 { "" } else { "." };
    Ok(Value::Decimal(format!("{whole}{point}{fraction:0<places$}")))
}
