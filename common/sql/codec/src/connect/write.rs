//! The schemas of results, and their rows as Connect's values.
//!
//! No mapping loses digits, and the JDBC sink recognizes each logical type:
//!
//! | Type | Schema |
//! |---|---|
//! | `numeric(p, s)`, `date`, `timestamptz(0..3)` | Connect's `Decimal`, `Date` and `Timestamp` |
//! | `numeric` | Debezium's `VariableScaleDecimal` |
//! | `time`, `timestamp` | Debezium's `MicroTime` and `MicroTimestamp` |
//! | `timestamptz` | Debezium's `ZonedTimestamp` |
//! | `interval`, `uuid`, `jsonb` | Debezium's `Interval`, `Uuid` and `Json` |
//!
//! The parameter [`kafka::SQL_TYPE`] names the types that the sink would otherwise not create.
//!
//! Every field is optional, so that a view can gain and lose columns compatibly.

use connect_api::{Schema, SchemaBuilder, Struct, Type as Physical, Value, logical as kafka};
use sql_types::datetime::{MICROS_PER_HOUR, MICROS_PER_MINUTE};
use sql_types::{
    Datum, Error, Field, Interval, Modifier, Numeric, Result, Timestamp, Type, Zone, text,
};

use crate::logical::{self, JSON, PRECISION, UUID, VARIABLE_DECIMAL};
use crate::{in_column, invalid_data};

/// The schemas that a format can express.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mapping {
    Debezium,
    /// Protobuf does not keep the names of Debezium's types, so their values are text instead.
    ConnectOnly,
}

#[derive(Clone, Debug)]
pub(crate) struct RecordWriter {
    schema: Schema,
}

impl RecordWriter {
    /// `name` is the record's full name. Nested records add their position to it.
    pub(crate) fn new(name: &str, columns: &[Field], mapping: Mapping) -> Self {
        Self { schema: record_schema(name, columns, mapping).build() }
    }

    pub(crate) fn schema(&self) -> &Schema {
        &self.schema
    }

    pub(crate) fn write<'a>(&self, values: impl Iterator<Item = &'a Datum>) -> Result<Value> {
        let values = values.zip(self.schema.fields()).map(|(value, field)| {
            convert(value, &field.schema).map_err(|error| in_column(&field.name, error))
        });
        structure(&self.schema, values.collect::<Result<_>>()?)
    }
}

fn record_schema(name: &str, columns: &[Field], mapping: Mapping) -> SchemaBuilder {
    let mut builder = SchemaBuilder::structure().name(name);
    for (index, column) in columns.iter().enumerate() {
        let nested_name = format!("{name}_{}", index + 1);
        let schema = schema_of(&column.ty, column.modifier, &nested_name, mapping);
        builder = builder.field(&column.name, schema);
    }
    builder
}

fn schema_of(ty: &Type, modifier: Option<Modifier>, name: &str, mapping: Mapping) -> Schema {
    let named = |physical, name: &str| SchemaBuilder::new(physical).name(name).version(1);
    let declared =
        |physical, name: &str, ty: &str| named(physical, name).parameter(kafka::SQL_TYPE, ty);
    let builder = match (ty, modifier) {
        (Type::Bool, _) => SchemaBuilder::new(Physical::Boolean),
        (Type::Int2, _) => SchemaBuilder::new(Physical::Int16),
        (Type::Int4, _) => SchemaBuilder::new(Physical::Int32),
        (Type::Int8, _) => SchemaBuilder::new(Physical::Int64),
        (Type::Float4, _) => SchemaBuilder::new(Physical::Float32),
        (Type::Float8, _) => SchemaBuilder::new(Physical::Float64),
        (Type::Bytea, _) => SchemaBuilder::new(Physical::Bytes),
        // Avro requires a scale between 0 and the precision.
        (Type::Numeric, Some(Modifier::Decimal { precision, scale }))
            if u16::try_from(scale).is_ok_and(|scale| scale <= precision) =>
        {
            kafka::decimal(scale.into()).parameter(PRECISION, precision.to_string())
        }
        (Type::Date, _) => named(Physical::Int32, kafka::DATE),
        (Type::TimestampTz, Some(Modifier::Precision(..=3))) => {
            declared(Physical::Int64, kafka::TIMESTAMP, "timestamptz")
        }
        (Type::Array(element), _) => {
            SchemaBuilder::array(schema_of(element, modifier, name, mapping))
        }
        (Type::Record(fields), _) => record_schema(name, fields, mapping),
        (Type::Unknown | Type::Text | Type::Varchar | Type::Char, _) => {
            SchemaBuilder::new(Physical::String)
        }
        // Only queries have these types.
        (
            Type::Oid
            | Type::Reg(_)
            | Type::Name
            | Type::InternalChar
            | Type::Json
            | Type::Int2Vector
            | Type::OidVector,
            _,
        ) => SchemaBuilder::new(Physical::String),
        _ if mapping == Mapping::ConnectOnly => SchemaBuilder::new(Physical::String),
        (Type::Numeric, _) => named(Physical::Struct, VARIABLE_DECIMAL)
            .field("scale", Schema::int32())
            .field("value", Schema::bytes()),
        (Type::Time, _) => declared(Physical::Int64, "io.debezium.time.MicroTime", "time"),
        (Type::Timestamp, _) => {
            declared(Physical::Int64, "io.debezium.time.MicroTimestamp", "timestamp")
        }
        (Type::TimestampTz, _) => {
            declared(Physical::String, "io.debezium.time.ZonedTimestamp", "timestamptz")
        }
        (Type::Interval, _) => declared(Physical::String, "io.debezium.time.Interval", "interval"),
        (Type::Uuid, _) => declared(Physical::String, UUID, "uuid"),
        (Type::Jsonb, _) => declared(Physical::String, JSON, "jsonb"),
    };
    builder.optional().build()
}

fn convert(value: &Datum, schema: &Schema) -> Result<Value> {
    Ok(match (value, schema.type_()) {
        (Datum::Null, _) => Value::Null,
        (_, Physical::String) => string(value)?,
        (Datum::Bool(flag), _) => Value::Boolean(*flag),
        (Datum::Int2(number), _) => Value::Int16(*number),
        (Datum::Int4(number), _) => Value::Int32(*number),
        (Datum::Int8(number), _) => Value::Int64(*number),
        (Datum::Float4(number), _) => Value::Float32(*number),
        (Datum::Float8(number), _) => Value::Float64(*number),
        (Datum::Numeric(number), _) => decimal(number, schema)?,
        (Datum::Bytea(bytes), _) => Value::Bytes(bytes.to_vec().into()),
        (Datum::Date(date), _) => Value::Int32(date.0),
        (Datum::Time(time), _) => Value::Int64(time.0),
        (Datum::Timestamp(local), _) => count(*local, 1),
        (Datum::TimestampTz(instant), _) => count(*instant, 1000),
        (Datum::Array(items), _) => {
            let schema = schema.value_schema().ok_or_else(wrong_type)?;
            Value::Array(items.iter().map(|item| convert(item, schema)).collect::<Result<_>>()?)
        }
        (Datum::Record(values), _) => {
            let pairs = values.iter().zip(schema.fields());
            let values = pairs.map(|(value, field)| convert(value, &field.schema));
            structure(schema, values.collect::<Result<_>>()?)?
        }
        _ => return Err(wrong_type()),
    })
}

fn string(value: &Datum) -> Result<Value> {
    let mut out = String::new();
    match value {
        Datum::Timestamp(local) => local.write_iso(None, &mut out)?,
        Datum::TimestampTz(instant) => {
            instant.write_iso(None, &mut out)?;
            if instant.is_finite() {
                out.insert(out.find(' ').unwrap_or(out.len()), 'Z');
            }
        }
        Datum::Interval(interval) => out = iso_period(*interval),
        _ => text::write(value, Zone::utc(), &mut out)?,
    }
    Ok(Value::String(out.into()))
}

/// Returns Debezium's form of an interval, such as `P1Y2M3DT4H5M6.5S`.
fn iso_period(Interval { months, days, micros }: Interval) -> String {
    let seconds = Numeric::from_scaled(micros % MICROS_PER_MINUTE, 6).to_string();
    format!(
        "P{}Y{}M{days}DT{}H{}M{}S",
        months / 12,
        months % 12,
        micros / MICROS_PER_HOUR,
        micros % MICROS_PER_HOUR / MICROS_PER_MINUTE,
        seconds.trim_end_matches('0').trim_end_matches('.'),
    )
}

fn count(timestamp: Timestamp, unit_micros: i64) -> Value {
    Value::Int64(match timestamp {
        Timestamp::INFINITY => logical::INFINITY,
        Timestamp::NEG_INFINITY => logical::NEG_INFINITY,
        Timestamp(micros) => micros.div_euclid(unit_micros),
    })
}

fn decimal(number: &Numeric, schema: &Schema) -> Result<Value> {
    let fixed_scale = kafka::decimal_scale(schema);
    let rescaled = fixed_scale.map(|scale| number.round(scale)).transpose()?;
    let Some((unscaled, scale)) = rescaled.as_ref().unwrap_or(number).to_parts() else {
        let error = invalid_data("a decimal in a schema cannot be NaN or infinite");
        return Err(error.with_hint("cast the column to double precision or text"));
    };
    let bytes = Value::Bytes(unscaled.to_signed_bytes_be().into());
    match fixed_scale {
        Some(_) => Ok(bytes),
        None => structure(schema, vec![Value::Int32(scale.into()), bytes]),
    }
}

fn structure(schema: &Schema, values: Vec<Value>) -> Result<Value> {
    Struct::new(schema.clone(), values).map(Value::Struct).map_err(Error::internal)
}

fn wrong_type() -> Error {
    Error::internal("a value does not have the type of its column")
}
