//! Connect's values.
//!
//! Values are always in physical form: a `Timestamp` is an `Int64` and a `Decimal` is `Bytes`. The
//! schema name gives the logical type ([`super::logical`]).

use bytes::Bytes;
use protocol::Str;

use super::error::DataError;
use super::schema::{Schema, Type};

/// A value of Connect's data model. `Null` is valid with an optional schema or without a schema.
#[derive(Clone, Debug, PartialEq, Default)]
pub enum Value {
    #[default]
    Null,
    Int8(i8),
    Int16(i16),
    Int32(i32),
    Int64(i64),
    Float32(f32),
    Float64(f64),
    Boolean(bool),
    String(Str),
    Bytes(Bytes),
    Array(Vec<Value>),
    /// Entries in insertion order. Keys need not be strings.
    Map(Vec<(Value, Value)>),
    Struct(Struct),
}

/// The values of a struct's fields, in the order of its schema's fields.
#[derive(Clone, Debug, PartialEq)]
pub struct Struct {
    schema: Schema,
    values: Vec<Value>,
}

impl Struct {
    /// Creates a struct with one value per field, in schema order.
    ///
    /// # Errors
    /// If the schema is not a struct, or the values do not match its fields.
    pub fn new(schema: Schema, values: Vec<Value>) -> Result<Struct, DataError> {
        if schema.type_() != Type::Struct || schema.fields().len() != values.len() {
            return Err(DataError::new(format!(
                "a struct of {} fields was given {} values",
                schema.fields().len(),
                values.len()
            )));
        }
        for (field, value) in schema.fields().iter().zip(&values) {
            value
                .check(&field.schema)
                .map_err(|e| DataError::new(format!("field \"{}\": {e}", field.name)))?;
        }
        Ok(Struct { schema, values })
    }

    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    pub fn values(&self) -> &[Value] {
        &self.values
    }

    /// Consumes the struct and returns its values.
    pub fn into_values(self) -> Vec<Value> {
        self.values
    }

    pub fn get(&self, field: &str) -> Option<&Value> {
        let (index, _) = self.schema.field(field)?;
        self.values.get(index)
    }
}

impl Value {
    pub fn string(text: &str) -> Value {
        Value::String(Str::copy(text))
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    /// Returns the value's type, or `None` for null.
    pub fn type_(&self) -> Option<Type> {
        Some(match self {
            Value::Null => return None,
            Value::Int8(_) => Type::Int8,
            Value::Int16(_) => Type::Int16,
            Value::Int32(_) => Type::Int32,
            Value::Int64(_) => Type::Int64,
            Value::Float32(_) => Type::Float32,
            Value::Float64(_) => Type::Float64,
            Value::Boolean(_) => Type::Boolean,
            Value::String(_) => Type::String,
            Value::Bytes(_) => Type::Bytes,
            Value::Array(_) => Type::Array,
            Value::Map(_) => Type::Map,
            Value::Struct(_) => Type::Struct,
        })
    }

    /// Validates the value against `schema` recursively.
    ///
    /// # Errors
    /// If a required value is null or has the wrong type.
    #[inline]
    pub fn check(&self, schema: &Schema) -> Result<(), DataError> {
        match self.type_() {
            Some(type_) if type_ == schema.type_() && type_.is_primitive() => Ok(()),
            _ => self.check_recursively(schema),
        }
    }

    fn check_recursively(&self, schema: &Schema) -> Result<(), DataError> {
        let Some(type_) = self.type_() else {
            if schema.is_optional() || schema.default_value().is_some() {
                return Ok(());
            }
            return Err(DataError::new(format!(
                "null is not a valid value for a required {}",
                schema.type_()
            )));
        };
        if type_ != schema.type_() {
            return Err(DataError::new(format!(
                "a {type_} is not a valid value for a {} schema",
                schema.type_()
            )));
        }
        match self {
            Value::Array(items) => match schema.value_schema() {
                Some(item) => items.iter().try_for_each(|value| value.check(item)),
                None => Ok(()),
            },
            Value::Map(pairs) => pairs.iter().try_for_each(|(key, value)| {
                if let Some(schema) = schema.key_schema() {
                    key.check(schema)?;
                }
                schema.value_schema().map_or(Ok(()), |schema| value.check(schema))
            }),
            Value::Struct(inner) if inner.schema() != schema => {
                Err(DataError::new("a struct of another schema"))
            }
            _ => Ok(()),
        }
    }
}

/// A value and, when it is known, its schema.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct SchemaAndValue {
    pub schema: Option<Schema>,
    pub value: Value,
}

impl SchemaAndValue {
    /// No schema and no value. Every converter deserializes null to this.
    pub const NULL: SchemaAndValue = SchemaAndValue { schema: None, value: Value::Null };

    pub fn new(schema: Schema, value: Value) -> SchemaAndValue {
        SchemaAndValue { schema: Some(schema), value }
    }
}

#[cfg(test)]
mod tests {
    use super::super::schema::SchemaBuilder;
    use super::*;

    #[test]
    fn struct_rejects_mismatched_values() {
        let schema = SchemaBuilder::structure()
            .field("name", Schema::string())
            .field("age", Schema::optional_int32())
            .build();
        let bob = Struct::new(schema.clone(), vec![Value::string("bob"), Value::Null]).unwrap();
        assert_eq!(bob.get("name"), Some(&Value::string("bob")));
        assert_eq!(bob.get("height"), None);
        let error = Struct::new(schema.clone(), vec![Value::Null, Value::Null]).unwrap_err();
        assert_eq!(
            error.to_string(),
            "field \"name\": null is not a valid value for a required string"
        );
        let error = Struct::new(schema, vec![Value::string("x"), Value::Int64(1)]).unwrap_err();
        assert_eq!(
            error.to_string(),
            "field \"age\": a int64 is not a valid value for a int32 schema"
        );
    }

    #[test]
    fn validates_collections_recursively() {
        let schema =
            SchemaBuilder::map(Schema::string(), SchemaBuilder::array(Schema::int8()).build())
                .build();
        let good = Value::Map(vec![(Value::string("a"), Value::Array(vec![Value::Int8(1)]))]);
        assert!(good.check(&schema).is_ok());
        let bad = Value::Map(vec![(Value::string("a"), Value::Array(vec![Value::Int16(1)]))]);
        assert!(bad.check(&schema).is_err());
    }
}
