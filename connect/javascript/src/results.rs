//! Converts results to Connect's values. A result that does not fit its schema is an error.

use std::borrow::Cow;

use connect_api::{Schema, SchemaBuilder, Struct, Type, Value, logical};
use function_api::{Mismatch, Type as Declared, Value as External};

use crate::{NANOS_PER_DAY, NANOS_PER_MILLI};

/// Returns the schema of a declared type, in which every part is optional.
pub(crate) fn schema(ty: &Declared) -> Result<Schema, &'static str> {
    named_schema(ty, "Result")
}

/// Structs are named after their path, because Avro needs distinct names.
fn named_schema(ty: &Declared, name: &str) -> Result<Schema, &'static str> {
    let builder = match ty {
        Declared::Bool => SchemaBuilder::new(Type::Boolean),
        Declared::Int | Declared::BigInt => SchemaBuilder::new(Type::Int64),
        Declared::Double => SchemaBuilder::new(Type::Float64),
        Declared::Decimal(Some(scale)) => logical::decimal((*scale).into()),
        Declared::String => SchemaBuilder::new(Type::String),
        Declared::Bytes => SchemaBuilder::new(Type::Bytes),
        Declared::Timestamp => SchemaBuilder::new(Type::Int64).name(logical::TIMESTAMP).version(1),
        Declared::List(element) => SchemaBuilder::array(named_schema(element, name)?),
        Declared::Map(value) => SchemaBuilder::map(Schema::string(), named_schema(value, name)?),
        Declared::Record(fields) => {
            let mut builder = SchemaBuilder::structure().name(name);
            for (field, ty) in fields {
                builder = builder.field(field, named_schema(ty, &format!("{name}_{field}"))?);
            }
            builder
        }
        Declared::Decimal(None) => {
            return Err("a decimal requires a scale, as in decimal(2)");
        }
        Declared::Dyn => {
            return Err("a schema cannot contain dyn; declare every part, or only dyn");
        }
    };
    Ok(builder.optional().build())
}

pub(crate) fn convert(result: External<'_>, schema: Option<&Schema>) -> Result<Value, Mismatch> {
    let element = |item| {
        convert(item, schema.and_then(Schema::value_schema)).map_err(|error| error.within("[]"))
    };
    let accepts_type = |ty| schema.is_none_or(|schema| schema.type_() == ty);
    let found = result.kind();
    match (result, schema) {
        (External::List(items), _) if accepts_type(Type::Array) => {
            items.into_iter().map(element).collect::<Result<_, _>>().map(Value::Array)
        }
        (External::Map(entries), _) if accepts_type(Type::Map) => {
            let key = |name| convert(External::String(name), schema.and_then(Schema::key_schema));
            let entries =
                entries.into_iter().map(|(name, value)| Ok((key(name)?, element(value)?)));
            entries.collect::<Result<_, _>>().map(Value::Map)
        }
        (External::Map(entries), Some(schema)) if accepts_type(Type::Struct) => {
            convert_struct(entries, schema)
        }
        (result, Some(schema)) => convert_scalar(result, schema)
            .filter(|value| value.check(schema).is_ok())
            .ok_or_else(|| {
                let name = schema.name().unwrap_or(schema.type_().name());
                Mismatch::new(format!("a value exactly representable as {name}"), found)
            }),
        (result, None) => schemaless_scalar(result)
            .ok_or_else(|| Mismatch::new("converted to a string or declared in `returns`", found)),
    }
}

fn convert_struct(
    entries: Vec<(Cow<'_, str>, External<'_>)>,
    schema: &Schema,
) -> Result<Value, Mismatch> {
    const EXPECTED: &str = "a struct of the input's schema, unless `returns` is set";
    let mut results = vec![External::Null; schema.fields().len()];
    for (name, result) in entries {
        let (index, _) =
            schema.field(&name).ok_or_else(|| Mismatch::unknown_field(EXPECTED, &name))?;
        results[index] = result;
    }
    let values = schema.fields().iter().zip(results).map(|(field, result)| {
        convert(result, Some(&field.schema)).map_err(|error| error.within(&field.name).within("."))
    });
    let record = Struct::new(schema.clone(), values.collect::<Result<_, _>>()?);
    record.map(Value::Struct).map_err(|_| Mismatch::new(EXPECTED, "an incompatible map"))
}

fn convert_scalar(result: External<'_>, schema: &Schema) -> Option<Value> {
    let exact_div = |nanos: i128, unit: i128| (nanos % unit == 0).then_some(nanos / unit);
    let decimal = |digits: &str| {
        let unscaled = logical::decimal_from_str(digits, logical::decimal_scale(schema)?)?;
        Some(Value::Bytes(unscaled.into()))
    };
    let value = match (result, schema.name()) {
        (External::Decimal(digits) | External::BigInt(digits), Some(logical::DECIMAL)) => {
            decimal(&digits)?
        }
        (External::Int(int), Some(logical::DECIMAL)) => decimal(&int.to_string())?,
        (External::Timestamp(nanos), Some(logical::DATE)) => {
            Value::Int32(exact_div(nanos, NANOS_PER_DAY)?.try_into().ok()?)
        }
        (External::Timestamp(nanos), Some(logical::TIMESTAMP)) => {
            Value::Int64(exact_div(nanos, NANOS_PER_MILLI)?.try_into().ok()?)
        }
        (result, _) => schemaless_scalar(result)?,
    };
    Some(match (value, schema.type_()) {
        (Value::Int64(int), Type::Int8) => Value::Int8(int.try_into().ok()?),
        (Value::Int64(int), Type::Int16) => Value::Int16(int.try_into().ok()?),
        (Value::Int64(int), Type::Int32) => Value::Int32(int.try_into().ok()?),
        (Value::Int64(int), Type::Float32) => Value::Float32(int as f32),
        (Value::Int64(int), Type::Float64) => Value::Float64(int as f64),
        (Value::Float64(double), Type::Float32)
            if (double as f32).is_finite() == double.is_finite() =>
        {
            Value::Float32(double as f32)
        }
        (value, _) => value,
    })
}

fn schemaless_scalar(result: External<'_>) -> Option<Value> {
    Some(match result {
        External::Null => Value::Null,
        External::Bool(value) => Value::Boolean(value),
        External::Int(int) => Value::Int64(int),
        External::BigInt(digits) => Value::Int64(digits.parse().ok()?),
        External::Double(double) => Value::Float64(double),
        External::String(text) => Value::String(text.into_owned().into()),
        External::Bytes(bytes) => Value::Bytes(bytes.into_owned().into()),
        _ => return None,
    })
}
