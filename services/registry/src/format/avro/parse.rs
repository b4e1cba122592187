//! Parses JSON into Avro types.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::object::Object;
use super::{Body, Field, Name, Named, PRIMITIVES, Properties, Schema, Type};
use crate::format::{InvalidSchema, MAX_NAME_BYTES};

/// Maximum total number of type aliases. Each holds a copy of its namespace.
const MAX_ALIASES: usize = 10_000;

type Result<T> = std::result::Result<T, InvalidSchema>;

#[derive(Debug, Default)]
pub(super) struct Parser {
    pub(super) named: Vec<Named>,
    by_name: HashMap<Name, usize>,
    aliases: usize,
}

impl Parser {
    /// Parses the type at `path` in the enclosing namespace `space`.
    pub(super) fn type_(&mut self, json: &Value, space: &str, path: &str) -> Result<Type> {
        let object = match json {
            Value::String(name) => return self.by_name(name, space, path, Properties::new()),
            Value::Array(branches) => return self.union(branches, space, path),
            _ => Object::new(json, path)?,
        };
        let mut inner = |key| {
            let inner = self.type_(object.required(key)?, space, &format!("{path}/{key}"))?;
            Ok((Box::new(inner), object.others(&["type", key])))
        };
        match object.text("type")? {
            "array" => inner("items").map(|(items, others)| Type::Array(items, others)),
            "map" => inner("values").map(|(values, others)| Type::Map(values, others)),
            kind @ ("record" | "error" | "enum" | "fixed") => self.define(kind, &object, space),
            name => self.by_name(name, space, path, object.others(&["type"])),
        }
    }

    fn by_name(&self, name: &str, space: &str, path: &str, others: Properties) -> Result<Type> {
        if let Some(primitive) = PRIMITIVES.iter().find(|primitive| **primitive == name) {
            return Ok(Type::Primitive(primitive, others));
        }
        let find = |space| self.by_name.get(&Name::new(name, space));
        find(space).or_else(|| find("")).map(|index| Type::Named(*index)).ok_or_else(|| {
            let what = format!("the type '{name}' is neither defined before nor in a reference");
            InvalidSchema::at(path, what)
        })
    }

    fn union(&mut self, branches: &[Value], space: &str, path: &str) -> Result<Type> {
        let (mut types, mut seen) = (Vec::new(), HashSet::new());
        for (index, branch) in branches.iter().enumerate() {
            let path = format!("{path}/{index}");
            let type_ = self.type_(branch, space, &path)?;
            let called = Schema::describe(&self.named, &type_);
            if matches!(type_, Type::Union(_)) {
                return Err(InvalidSchema::at(&path, "a union cannot be a branch of a union"));
            } else if !seen.insert(called.clone()) {
                return Err(InvalidSchema::at(&path, format!("the union has {called} twice")));
            }
            types.push(type_);
        }
        Ok(Type::Union(types))
    }

    fn define(&mut self, kind: &str, object: &Object<'_>, space: &str) -> Result<Type> {
        let name = Name::new(object.text("name")?, object.optional("namespace").unwrap_or(space));
        let aliases = object.texts("aliases")?;
        self.aliases += aliases.len();
        if name.to_string().len() > MAX_NAME_BYTES {
            return Err(
                object.invalid(format!("the full name has more than {MAX_NAME_BYTES} bytes"))
            );
        } else if self.aliases > MAX_ALIASES {
            return Err(object.invalid(format!("the types have more than {MAX_ALIASES} aliases")));
        }
        object.check_name(&name.simple)?;
        let index = self.named.len();
        if PRIMITIVES.contains(&name.to_string().as_str())
            || self.by_name.insert(name.clone(), index).is_some()
        {
            return Err(object.invalid(format!("the type '{name}' is defined already")));
        }
        let (body, own): (_, &[&str]) = match kind {
            "enum" => (object.enum_()?, &["symbols", "default"]),
            "fixed" => (object.fixed()?, &["size"]),
            _ => (Body::Record { fields: Vec::new(), is_error: kind == "error" }, &["fields"]),
        };
        let space = name.space.clone();
        // Register the type first, because its fields may refer to it.
        self.named.push(Named {
            aliases: aliases.iter().map(|alias| Name::new(alias, &space)).collect(),
            doc: object.optional("doc").map(str::to_owned),
            properties: object
                .others(&[&["type", "name", "namespace", "doc", "aliases"], own].concat()),
            name,
            body,
        });
        if matches!(kind, "record" | "error") {
            let fields = self.fields(object, &space)?;
            self.named[index].body = Body::Record { fields, is_error: kind == "error" };
        }
        Ok(Type::Named(index))
    }

    fn fields(&mut self, record: &Object<'_>, space: &str) -> Result<Vec<Field>> {
        let list = record.required("fields")?.as_array();
        let list = list.ok_or_else(|| record.invalid("\"fields\" must be an array"))?;
        let (mut fields, mut seen) = (Vec::new(), HashSet::new());
        for (index, json) in list.iter().enumerate() {
            let path = format!("{}/fields/{index}", record.path);
            let field = Object::new(json, &path)?;
            let name = field.text("name")?;
            field.check_name(name)?;
            if !seen.insert(name.to_owned()) {
                return Err(field.invalid(format!("the record has the field '{name}' twice")));
            }
            fields.push(Field {
                name: name.to_owned(),
                type_: self.type_(field.required("type")?, space, &format!("{path}/type"))?,
                doc: field.optional("doc").map(str::to_owned),
                default: field.map.get("default").cloned(),
                order: field.order()?,
                aliases: field.texts("aliases")?,
                properties: field.others(&["name", "type", "doc", "default", "order", "aliases"]),
            });
        }
        Ok(fields)
    }
}
