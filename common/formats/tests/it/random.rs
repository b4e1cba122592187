//! Random schemas and values.

use connect_api::{Schema, SchemaBuilder, Type, Value, logical};
use fastrand::Rng;

use crate::support::record;

pub(crate) struct Generator {
    pub(crate) rng: Rng,
    /// Restricts output to what Protobuf supports: no directly nested lists, null lists or null
    /// items.
    pub(crate) for_protobuf: bool,
}

impl Generator {
    pub(crate) fn structure(&mut self, depth: u32) -> SchemaBuilder {
        let mut builder = SchemaBuilder::structure();
        if self.rng.bool() {
            builder = builder.name(format!("space{}.Name{}", self.rng.u8(..2), self.rng.u64(..)));
        }
        (0..self.rng.u8(1..6)).fold(builder, |builder, index| {
            builder.field(format!("f{index}"), self.schema(depth, false))
        })
    }

    fn schema(&mut self, depth: u32, in_list: bool) -> Schema {
        use Type::{Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String};
        let primitives = [Int8, Int16, Int32, Int64, Float32, Float64, Boolean, String, Bytes];
        let restricted = self.for_protobuf && in_list;
        let kinds = if depth == 0 {
            13
        } else if restricted {
            15
        } else {
            19
        };
        let named = |type_, name| SchemaBuilder::new(type_).name(name).version(1);
        let kind = self.rng.usize(..kinds);
        let builder = match kind {
            0..9 => SchemaBuilder::new(primitives[kind]),
            9 => logical::decimal(self.rng.i32(0..5)),
            10 => named(Int32, logical::DATE),
            11 => named(Int32, logical::TIME),
            12 => named(Int64, logical::TIMESTAMP),
            13 | 14 => self.structure(depth - 1),
            15 | 16 => SchemaBuilder::array(self.schema(depth - 1, true)),
            17 => SchemaBuilder::map(Schema::string(), self.schema(depth - 1, true)),
            _ => SchemaBuilder::map(self.schema(0, true), self.schema(depth - 1, true)),
        };
        let may_be_null = !(restricted || (self.for_protobuf && kind >= 15));
        if may_be_null && self.rng.bool() { builder.optional().build() } else { builder.build() }
    }

    pub(crate) fn value(&mut self, schema: &Schema) -> Value {
        if schema.is_optional() && self.rng.u8(..3) == 0 {
            return Value::Null;
        }
        let number = self.rng.i64(..) >> self.rng.u32(..64);
        let count = 0..self.rng.usize(..4);
        let item = || schema.value_schema().unwrap();
        match schema.type_() {
            Type::Int32 if schema.name() == Some(logical::TIME) => {
                Value::Int32(self.rng.i32(0..86_400_000))
            }
            Type::Int8 => Value::Int8(number as i8),
            Type::Int16 => Value::Int16(number as i16),
            Type::Int32 => Value::Int32(number as i32),
            Type::Int64 => Value::Int64(number),
            Type::Float32 => Value::Float32(number as f32 / 7.0),
            Type::Float64 => Value::Float64(number as f64 / 7.0),
            Type::Boolean => Value::Boolean(self.rng.bool()),
            Type::String => Value::string(&"a\"č\n\\😀".repeat(count.len().pow(3))),
            Type::Bytes => Value::Bytes(number.to_be_bytes()[count.len()..].to_vec().into()),
            Type::Array => Value::Array(count.map(|_| self.value(item())).collect()),
            Type::Map => {
                let key_schema = schema.key_schema().unwrap();
                Value::Map(count.map(|_| (self.value(key_schema), self.value(item()))).collect())
            }
            Type::Struct => {
                let values: Vec<_> =
                    schema.fields().iter().map(|f| self.value(&f.schema)).collect();
                record(schema, values)
            }
        }
    }
}
