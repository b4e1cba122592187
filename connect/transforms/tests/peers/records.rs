//! Random records, with and without schemas.

use connect_api::logical::{self, DATE, TIME, TIMESTAMP};
use connect_api::{
    ConnectRecord, Header, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value,
};
use fastrand::Rng;

pub(crate) const FIELDS: [&str; 4] = ["a", "b", "c", "a.b"];

const TEXTS: [&str; 16] = [
    "",
    "é",
    "7",
    "-128",
    "+300",
    "70000",
    "1.5",
    " 2 ",
    "1e3",
    "2f",
    "inf",
    "Infinity",
    "true",
    "TRUE",
    "no",
    "9007199254740993",
];
const PRIMITIVES: [Type; 9] = [
    Type::Int8,
    Type::Int16,
    Type::Int32,
    Type::Int64,
    Type::Float32,
    Type::Float64,
    Type::Boolean,
    Type::String,
    Type::Bytes,
];

pub(crate) fn pick<T: Copy>(rng: &mut Rng, of: &[T]) -> T {
    of[rng.usize(..of.len())]
}

/// From 1970-01-02, and often a whole day or near a new year.
pub(crate) fn time_ms(rng: &mut Rng) -> i64 {
    let day =
        if rng.bool() { rng.i64(1..30_000) } else { rng.i64(1..80) * 1461 / 4 + rng.i64(-7..7) };
    day * 86_400_000 + if rng.u8(..4) == 0 { 0 } else { rng.i64(0..86_400_000) }
}

pub(crate) fn record(rng: &mut Rng) -> (ConnectRecord, Option<i64>) {
    let header =
        |rng: &mut Rng| Header::new(pick(rng, &FIELDS), Schema::int8(), Value::Int8(rng.i8(..)));
    let offset = rng.bool().then(|| rng.i64(0..));
    let record = ConnectRecord {
        topic: (0..rng.usize(1..6))
            .map(|_| pick(rng, &['a', 'a', 'b', 'B', '1', '-', '.']))
            .collect::<String>()
            .into(),
        kafka_partition: (offset.is_some() || rng.bool()).then(|| rng.i32(0..9)),
        key: data(rng),
        value: data(rng),
        timestamp_ms: (rng.u8(..5) > 0).then(|| time_ms(rng)),
        headers: (0..rng.usize(..3)).map(|_| header(rng)).collect(),
    };
    (record, offset)
}

fn data(rng: &mut Rng) -> SchemaAndValue {
    let builder = if rng.u8(..4) > 0 { struct_schema(rng, 2) } else { leaf(rng) };
    let schema = if rng.u8(..4) == 0 { builder.optional().build() } else { builder.build() };
    let value = value(rng, &schema);
    if rng.bool() {
        SchemaAndValue::new(schema, value)
    } else {
        SchemaAndValue { schema: None, value: plain(value) }
    }
}

/// Replaces structs with maps.
fn plain(value: Value) -> Value {
    let Value::Struct(inner) = value else { return value };
    let names = inner.schema().fields().iter().map(|field| Value::string(&field.name));
    Value::Map(names.zip(inner.values().iter().cloned().map(plain)).collect())
}

fn struct_schema(rng: &mut Rng, depth: u8) -> SchemaBuilder {
    let mut builder = SchemaBuilder::structure();
    if rng.bool() {
        builder = builder.name("row").version(3).doc("A row.").parameter("of", "shop");
    }
    for name in FIELDS {
        let is_struct = depth > 0 && rng.u8(..5) == 0;
        let mut field = if is_struct { struct_schema(rng, depth - 1) } else { leaf(rng) };
        if !is_struct && rng.u8(..3) == 0 {
            let default = value(rng, &field.clone().build());
            field = field.default_value(default);
        }
        if rng.u8(..6) > 0 {
            builder = builder
                .field(name, if rng.bool() { field.optional().build() } else { field.build() });
        }
    }
    builder
}

fn leaf(rng: &mut Rng) -> SchemaBuilder {
    match rng.u8(..20) {
        0 => logical::decimal(rng.i32(0..4)),
        1 => SchemaBuilder::new(Type::Int32).name(DATE).version(1),
        2 => SchemaBuilder::new(Type::Int32).name(TIME).version(1),
        3 => SchemaBuilder::new(Type::Int64).name(TIMESTAMP).version(1),
        4 => SchemaBuilder::array(Schema::optional_int32()),
        5 => SchemaBuilder::map(Schema::string(), Schema::boolean()),
        6 | 7 => SchemaBuilder::new(Type::String),
        _ => SchemaBuilder::new(pick(rng, &PRIMITIVES)),
    }
}

fn value(rng: &mut Rng, schema: &Schema) -> Value {
    // Before Java 19 some floats are written with more digits than they need; none of these is.
    let float = f64::from(rng.i16(..)) * pick(rng, &[1.0, 0.25, 1e3]);
    match (schema.type_(), schema.name()) {
        _ if schema.is_optional() && rng.u8(..3) == 0 => Value::Null,
        (_, Some(DATE)) => Value::Int32(rng.i32(1..30_000)),
        (_, Some(TIME)) => Value::Int32(rng.i32(0..86_400_000)),
        (_, Some(TIMESTAMP)) => Value::Int64(time_ms(rng)),
        (Type::Int8, _) => Value::Int8(rng.i8(..)),
        (Type::Int16, _) => Value::Int16(rng.i16(..)),
        (Type::Int32, _) => Value::Int32(rng.i32(..) >> rng.u8(..32)),
        (Type::Int64, _) => Value::Int64(rng.i64(..) >> rng.u8(20..64)),
        (Type::Float32, _) => Value::Float32((float % 1e7) as f32),
        (Type::Float64, _) => Value::Float64(float * pick(rng, &[1.0, 1e5])),
        (Type::Boolean, _) => Value::Boolean(rng.bool()),
        (Type::String, _) => Value::string(pick(rng, &TEXTS)),
        // The shortest form of a decimal, as Java writes it.
        (Type::Bytes, _) => {
            let first = rng.u8(1..255);
            Value::Bytes(
                std::iter::once(first).chain((0..rng.u8(..10)).map(|_| rng.u8(..))).collect(),
            )
        }
        (Type::Array, _) => Value::Array(vec![Value::Int32(rng.i32(..)), Value::Null]),
        (Type::Map, _) => {
            Value::Map(vec![(Value::string(pick(rng, &FIELDS)), Value::Boolean(true))])
        }
        (Type::Struct, _) => {
            let values = schema.fields().iter().map(|field| value(rng, &field.schema)).collect();
            Value::Struct(Struct::new(schema.clone(), values).unwrap())
        }
    }
}
