//! Converts Connect's values to the types of columns. Their decoders have limited their depth.

use connect_api::{Schema, SchemaBuilder, Struct, TimeUnit, Value};
use connect_formats::avro;
use sql_types::{Datum, Field, Jsonb, Numeric, Result, Text, Type, text};

use super::{Position, column_of, fields};
use crate::logical::{self, Logical};
use crate::scalar::{Scalar, Settings};
use crate::{in_field, invalid_data};

const SECOND: i128 = 1_000_000_000;
/// The fields of Protobuf's `Timestamp` and `TimeOfDay`, with their units in nanoseconds.
const TIME_FIELDS: [(&str, i128); 4] =
    [("hours", 3600 * SECOND), ("minutes", 60 * SECOND), ("seconds", SECOND), ("nanos", 1)];

pub(crate) fn read_value(
    value: &Value,
    schema: Option<&Schema>,
    column: &Field,
    settings: &Settings,
) -> Result<Datum> {
    settings.constrain(convert(value, schema, &column.ty, settings)?, column)
}

fn convert(
    value: &Value,
    schema: Option<&Schema>,
    ty: &Type,
    settings: &Settings,
) -> Result<Datum> {
    let scalar = Scalar { ty, logical: schema.map_or(Logical::Plain, Logical::of), settings };
    match (value, ty) {
        (Value::Null, _) => Ok(Datum::Null),
        (Value::String(text), _) => scalar.text(text),
        (_, Type::Jsonb) => to_jsonb(value, schema, settings).map(Datum::Jsonb),
        (Value::Boolean(flag), _) => scalar.cast(Datum::Bool(*flag), &Type::Bool),
        (Value::Int8(number), _) => scalar.integer((*number).into()),
        (Value::Int16(number), _) => scalar.integer((*number).into()),
        (Value::Int32(number), _) => scalar.integer((*number).into()),
        (Value::Int64(number), _) => scalar.integer(*number),
        (Value::Float32(number), _) => float(Datum::Float4(*number), &Type::Float4, scalar),
        (Value::Float64(number), _) => float(Datum::Float8(*number), &Type::Float8, scalar),
        (Value::Bytes(bytes), _) => scalar.bytes(bytes),
        (Value::Array(items), Type::Array(element)) => {
            let schema = schema.and_then(Schema::value_schema);
            let items = items.iter().map(|item| convert(item, schema, element, settings));
            items.collect::<Result<_>>().map(Datum::Array)
        }
        (Value::Array(_), _) => Err(scalar.mismatch("an array")),
        (Value::Map(_), _) => Err(scalar.mismatch("a map").with_hint("declare it as jsonb")),
        (Value::Struct(record), _) => structure(record, scalar),
    }
}

/// Any other type receives the shortest digits that identify the float, so none is rounded away.
fn float(value: Datum, from: &Type, scalar: Scalar<'_>) -> Result<Datum> {
    match scalar.ty {
        Type::Float4 | Type::Float8 => scalar.cast(value, from),
        _ => scalar.digits(&text::to_string(&value, &scalar.settings.zone)?),
    }
}

fn structure(record: &Struct, scalar: Scalar<'_>) -> Result<Datum> {
    let Scalar { ty, logical, settings } = scalar;
    if avro::is_union(record.schema()) {
        let Some((value, schema)) = union_member(record) else { return Ok(Datum::Null) };
        return convert(value, Some(schema), ty, settings);
    }
    match (ty, logical) {
        (_, Logical::VariableDecimal) => scalar.numeric(variable_decimal(record)?),
        (_, Logical::Time(..)) => scalar.count(nanos(record), TimeUnit::Nanos),
        (Type::Record(columns), _) => {
            let read = |column: &Field| {
                let position = Position::find(record.schema(), column, columns)?;
                match position.and_then(|position| position.get(record)) {
                    Some((value, schema)) => read_value(value, Some(schema), column, settings),
                    None => Ok(Datum::Null),
                }
            };
            let values = (columns.iter())
                .map(|column| read(column).map_err(|error| in_field(&column.name, error)));
            values.collect::<Result<_>>().map(Datum::Record)
        }
        _ => Err(scalar.mismatch("a record")),
    }
}

fn union_member(union: &Struct) -> Option<(&Value, &Schema)> {
    let schemas = union.schema().fields().iter().map(|field| &field.schema);
    union.values().iter().zip(schemas).find(|(value, _)| !value.is_null())
}

fn variable_decimal(record: &Struct) -> Result<Numeric> {
    match (record.get("value"), record.get("scale")) {
        (Some(Value::Bytes(unscaled)), Some(Value::Int32(scale))) => {
            logical::decimal(unscaled, *scale)
        }
        _ => Err(invalid_data("a decimal lacks its scale or its value")),
    }
}

fn nanos(message: &Struct) -> i128 {
    let parts = TIME_FIELDS.into_iter().map(|(name, unit)| match message.get(name) {
        Some(Value::Int32(count)) => i128::from(*count) * unit,
        Some(Value::Int64(count)) => i128::from(*count) * unit,
        _ => 0,
    });
    parts.sum()
}

/// Converts a value as `to_jsonb` would if it had the column type of its schema.
fn to_jsonb(value: &Value, schema: Option<&Schema>, settings: &Settings) -> Result<Jsonb> {
    let item_schema = schema.and_then(Schema::value_schema);
    match value {
        Value::Array(items) => {
            let items = items.iter().map(|item| to_jsonb(item, item_schema, settings));
            Jsonb::array(items.collect::<Result<_>>()?)
        }
        Value::Map(entries) => {
            let mut members = Vec::with_capacity(entries.len());
            for (key, item) in entries {
                let key = to_jsonb(key, schema.and_then(Schema::key_schema), settings)?;
                let name = key.as_str().map_or_else(|| key.to_string().into(), Text::new);
                members.push((name, to_jsonb(item, item_schema, settings)?));
            }
            Jsonb::object(members)
        }
        Value::Struct(union) if avro::is_union(union.schema()) => match union_member(union) {
            Some((value, schema)) => to_jsonb(value, Some(schema), settings),
            None => Ok(Jsonb::null()),
        },
        Value::Struct(record) if Logical::of(record.schema()).sql_type().is_none() => {
            let mut members = Vec::new();
            for (position, field) in fields(record.schema()) {
                let Some((value, schema)) = position.get(record) else { continue };
                members.push((Text::new(&field.name), to_jsonb(value, Some(schema), settings)?));
            }
            Jsonb::object(members)
        }
        _ => {
            let Some(physical) = value.type_() else { return Ok(Jsonb::null()) };
            let ty = match schema {
                Some(schema) => column_of("", schema).ty,
                None => column_of("", &SchemaBuilder::new(physical).build()).ty,
            };
            // Only a string can have the type `jsonb` here, and `convert` parses it.
            if ty == Type::Jsonb && !matches!(value, Value::String(_)) {
                return Err(invalid_data("a value does not match its schema"));
            }
            Jsonb::from_datum(&convert(value, schema, &ty, settings)?, &ty, &settings.zone)
        }
    }
}
