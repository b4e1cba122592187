//! The JSON of Avro's named types: records, enums and fixeds.

use std::collections::HashSet;

use connect_api::{Schema, Type};
use serde_json::{Map, Value as Json, json};

use super::attributes::{self, attributes, object};
use super::describe::{Described, Describer};
use super::named::Use;
use super::names;
use crate::format::FormatError;
use crate::{identifier, model};

impl Describer<'_> {
    /// Refers to a type by its name, or defines it with the members that `body` gives for its
    /// namespace.
    fn named(
        &mut self,
        (kind, name): (&str, &str),
        schema: &Schema,
        space: &str,
        body: impl FnOnce(&mut Self, &str) -> Result<Map<String, Json>, FormatError>,
    ) -> Described {
        let (name, use_) = self.defined.name(
            identifier::dotted(name, |part| identifier::simple(part, self.avro.scrub_names))?,
            schema,
        )?;
        let (namespace, short) = identifier::split(&name);
        if use_ == Use::Again {
            return Ok(json!(if namespace == space { short } else { &name }));
        }
        let stated = json!((namespace != space).then_some(namespace));
        let mut type_ =
            object([("type", json!(kind)), ("name", json!(short)), ("namespace", stated)]);
        type_.extend(body(self, namespace)?);
        if schema.type_() != Type::Map {
            type_.extend(attributes(self.avro, schema)?);
        } else if name != names::MAP_ENTRY {
            type_.insert(names::INTERNAL_TYPE.to_owned(), json!("MapEntry"));
        }
        Ok(type_.into())
    }

    pub(super) fn enumeration(&mut self, schema: &Schema, name: &str, space: &str) -> Described {
        let short = identifier::split(name).1;
        let parameter = |prefix| json!(schema.parameters().get(&format!("{prefix}{short}")));
        let body = object([
            ("doc", parameter(names::ENUM_DOC)),
            ("symbols", json!(model::symbols(schema, names::ENUM))),
            ("default", parameter(names::ENUM_DEFAULT)),
        ]);
        self.named(("enum", name), schema, space, |_, _| Ok(body))
    }

    pub(super) fn fixed(&mut self, schema: &Schema, size: usize, space: &str) -> Described {
        let name = schema.name().unwrap_or(names::UNNAMED);
        self.named(("fixed", name), schema, space, |_, _| Ok(object([("size", json!(size))])))
    }

    pub(super) fn pair(&mut self, map: &Schema, space: &str, depth: usize) -> Described {
        let name = map.name().unwrap_or(names::MAP_ENTRY);
        self.named(("record", name), map, space, |walk, space| {
            let key = walk.field("key", model::keys(map)?, None, space, depth)?;
            let value = walk.field("value", model::items(map)?, None, space, depth)?;
            Ok(object([("fields", json!([key, value]))]))
        })
    }

    pub(super) fn record(&mut self, schema: &Schema, space: &str, depth: usize) -> Described {
        let name = schema.name().unwrap_or(names::UNNAMED);
        self.named(("record", name), schema, space, |walk, space| {
            let (mut fields, mut taken) = (Vec::new(), HashSet::new());
            for field in schema.fields() {
                let name = identifier::simple(&field.name, walk.avro.scrub_names)?;
                let doc = schema.parameters().get(&format!("{}{}", names::FIELD_DOC, field.name));
                let described = walk.field(&name, &field.schema, doc, space, depth);
                fields.push(described.map_err(|error| error.in_field(&field.name))?);
                if let Some(name) = taken.replace(name) {
                    let why = format!("two fields would be called {name}; rename one");
                    return Err(FormatError::schema(why));
                }
            }
            let doc = json!(schema.parameters().get(names::RECORD_DOC));
            Ok(object([("doc", doc), ("fields", fields.into())]))
        })
    }

    fn field(
        &mut self,
        name: &str,
        schema: &Schema,
        doc: Option<&String>,
        space: &str,
        depth: usize,
    ) -> Described {
        let type_ = self.any(schema, space, depth)?;
        let mut field = object([("name", json!(name)), ("type", type_), ("doc", json!(doc))]);
        if let Some(default) = self.default(schema).or(schema.is_optional().then_some(Json::Null)) {
            field.insert("default".to_owned(), default);
        }
        if self.avro.meta_data && self.defined.has_other_parameters(schema) {
            field.extend(object([("connect.parameters", attributes::parameters(schema))]));
        }
        Ok(field.into())
    }
}
