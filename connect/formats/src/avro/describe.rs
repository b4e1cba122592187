//! Converts a Connect schema to Avro schema JSON, formatted as by Avro's Java library.

use connect_api::{Schema, Type};
use serde_json::{Value as Json, json};

use super::attributes::{self, attributes};
use super::named::Defined;
use super::{Avro, defaults, names};
use crate::format::FormatError;
use crate::limits::Visited;
use crate::model;

pub(super) fn describe(avro: &Avro, schema: &Schema) -> Result<Json, FormatError> {
    let mut walk = Describer { avro, defined: Defined::default(), visited: Visited::default() };
    walk.any(schema, "", 0)
}

pub(super) struct Describer<'a> {
    pub(super) avro: &'a Avro,
    pub(super) defined: Defined,
    pub(super) visited: Visited,
}

pub(super) type Described = Result<Json, FormatError>;

impl Describer<'_> {
    /// `space` is the namespace of the enclosing record.
    pub(super) fn any(&mut self, schema: &Schema, space: &str, depth: usize) -> Described {
        if names::is_union(schema) {
            let null = schema.is_optional().then(|| Ok(json!("null")));
            let members =
                schema.fields().iter().map(|f| self.required(&f.schema, space, depth + 1));
            return null.into_iter().chain(members).collect();
        }
        let type_ = self.required(schema, space, depth)?;
        Ok(match schema.is_optional() {
            false => type_,
            // A default has to be of the first branch.
            true if self.default(schema).is_some() => json!([type_, "null"]),
            true => json!(["null", type_]),
        })
    }

    /// The default of a field, other than null. An optional struct has null first, whatever its
    /// default is.
    pub(super) fn default(&self, schema: &Schema) -> Option<Json> {
        let null_first = schema.is_optional() && schema.type_() == Type::Struct;
        defaults::to_json(self.avro, schema).filter(|_| !null_first)
    }

    fn required(&mut self, schema: &Schema, space: &str, depth: usize) -> Described {
        self.visited.enter(depth)?;
        let depth = depth + 1;
        let mut type_ = match schema.type_() {
            Type::Int8 | Type::Int16 | Type::Int32 => json!("int"),
            Type::Int64 => json!("long"),
            Type::Float32 => json!("float"),
            Type::Float64 => json!("double"),
            Type::Boolean => json!("boolean"),
            Type::String => match schema.parameters().get(names::ENUM) {
                Some(name) if self.avro.enhanced => return self.enumeration(schema, name, space),
                _ => json!("string"),
            },
            Type::Bytes => match attributes::fixed_size(schema)? {
                Some(size) => return self.fixed(schema, size, space),
                None => json!("bytes"),
            },
            Type::Array => {
                json!({"type": "array", "items": self.any(model::items(schema)?, space, depth)?})
            }
            Type::Map if self.avro.is_plain_map(schema) => {
                json!({"type": "map", "values": self.any(model::items(schema)?, space, depth)?})
            }
            Type::Map => json!({"type": "array", "items": self.pair(schema, space, depth)?}),
            Type::Struct if names::is_union(schema) => {
                return Err(FormatError::schema("Avro does not allow a union in a union"));
            }
            Type::Struct => return self.record(schema, space, depth),
        };
        let attributes = attributes(self.avro, schema)?;
        if type_.is_string() && !attributes.is_empty() {
            type_ = json!({ "type": type_ });
        }
        if let Json::Object(members) = &mut type_ {
            members.extend(attributes);
        }
        Ok(type_)
    }
}
