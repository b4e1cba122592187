//! `Flatten`: the fields of nested structs or maps become fields of the outermost, with joined
//! names.

use connect_api::config::{ConfigDef, Parsed};
use connect_api::{DataError, Field, Schema, SchemaAndValue, Type, Value};

use crate::cache::Cache;
use crate::keys;
use crate::maps::{self, Map};
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls};

const DELIMITER: &str = "delimiter";

/// Maximum nesting depth, which bounds recursion.
const MAX_DEPTH: usize = 128;

#[derive(Debug)]
pub(crate) struct Flatten {
    delimiter: String,
    schemas: Cache<Schema, Schema>,
}

/// A struct's path and the properties that its fields inherit.
struct Parent<'a> {
    name: &'a str,
    depth: usize,
    is_optional: bool,
    default: &'a Value,
}

impl FromConfig for Flatten {
    fn def() -> ConfigDef {
        let doc = "The delimiter between the names of a field and its nested field.";
        ConfigDef::new().define(keys::text_or(DELIMITER, ".", doc))
    }

    fn new(config: &Parsed) -> Result<Flatten, DataError> {
        let delimiter = keys::get(config, DELIMITER).to_owned();
        Ok(Flatten { delimiter, schemas: Cache::default() })
    }
}

impl DataTransform for Flatten {
    fn transform(
        &self,
        data: SchemaAndValue,
        _: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        match &data.schema {
            _ if data.value.is_null() => Ok(data),
            None => {
                let mut flat = Map::default();
                self.pairs(Map::require(data.value)?, "", 0, &mut flat)?;
                Ok(flat.deduplicate().finish())
            }
            Some(_) => {
                let value = structs::require(data.value)?;
                let source = value.schema().clone();
                let schema = self.schemas.get(&source, || self.schema(&source))?;
                let mut flat = Vec::with_capacity(schema.fields().len());
                values(&source, Value::Struct(value), &mut flat);
                structs::make(&schema, flat)
            }
        }
    }
}

impl Flatten {
    fn join(&self, outer: &str, name: &str, depth: usize) -> Result<String, DataError> {
        if depth >= MAX_DEPTH {
            return Err(DataError::new(format!("fields are nested more than {MAX_DEPTH} deep")));
        }
        Ok(if outer.is_empty() { name.to_owned() } else { [outer, &self.delimiter, name].concat() })
    }

    fn pairs(&self, map: Map, outer: &str, depth: usize, flat: &mut Map) -> Result<(), DataError> {
        for (key, value) in map.0 {
            let name = maps::name(&key).ok_or_else(|| DataError::new("a key is not a string"))?;
            let name = self.join(outer, name, depth)?;
            match value {
                Value::Map(pairs) => self.pairs(Map(pairs), &name, depth + 1, flat)?,
                Value::Struct(_) => return Err(maps::not_a_map(&value)),
                value => flat.0.push((Value::String(name.into()), value)),
            }
        }
        Ok(())
    }

    fn schema(&self, source: &Schema) -> Result<Schema, DataError> {
        let default = &structs::default_value(source);
        let parent = Parent { name: "", depth: 0, is_optional: source.is_optional(), default };
        let mut fields = Vec::new();
        self.fields(source, &parent, &mut fields)?;
        structs::with_fields(source, fields)
    }

    fn fields(
        &self,
        source: &Schema,
        parent: &Parent,
        flat: &mut Vec<Field>,
    ) -> Result<(), DataError> {
        for (index, Field { name, schema }) in source.fields().iter().enumerate() {
            let name = self.join(parent.name, name, parent.depth)?;
            let is_optional = parent.is_optional || schema.is_optional();
            let default = match (structs::default_value(schema), parent.default) {
                (Value::Null, Value::Struct(outer)) => Nulls::Replace.field(outer, index),
                (field_default, _) => field_default,
            };
            match schema.type_() {
                Type::Struct => {
                    let depth = parent.depth + 1;
                    let parent = Parent { name: &name, depth, is_optional, default: &default };
                    self.fields(schema, &parent, flat)?;
                }
                Type::Map => {
                    return Err(DataError::new(format!(
                        "field {name:?} is a map, whose keys a schema does not name"
                    )));
                }
                _ => {
                    let schema = structs::finish(structs::copy(schema), is_optional, default);
                    flat.push(Field { name, schema });
                }
            }
        }
        Ok(())
    }
}

/// Appends a struct's values, or nulls if the struct is null.
fn values(schema: &Schema, input: Value, flat: &mut Vec<Value>) {
    let mut field_values = match input {
        Value::Struct(inner) => Nulls::Replace.values(inner).into_iter(),
        _ => Vec::new().into_iter(),
    };
    for field in schema.fields() {
        let value = field_values.next().unwrap_or_default();
        match field.schema.type_() {
            Type::Struct => values(&field.schema, value, flat),
            _ => flat.push(value),
        }
    }
}
