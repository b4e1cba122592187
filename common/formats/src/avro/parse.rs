//! Parses Avro schemas. The registry has validated them, so this checks only what the codec relies
//! on.

use std::collections::HashMap;

use serde_json::{Map, Value as Json};

use super::names;
use super::types::{Field, Id, Kind, Node, Types};
use crate::format::{Definition, FormatError};
use crate::identifier;
use crate::limits::Visited;

impl Types {
    pub(super) fn parse(definition: &Definition) -> Result<Types, FormatError> {
        let mut parser = Parser::default();
        for text in definition.imports.iter().map(|(_, text)| text).chain([&definition.text]) {
            // The JSON parser limits the depth, and with it the recursion here.
            let json = serde_json::from_str(text).map_err(invalid)?;
            parser.types.root = parser.any(&json, "")?;
        }
        Ok(parser.types)
    }
}

#[derive(Default)]
struct Parser {
    types: Types,
    named: HashMap<String, Id>,
    visited: Visited,
}

impl Parser {
    fn any(&mut self, json: &Json, namespace: &str) -> Result<Id, FormatError> {
        self.visited.add(1)?;
        self.visited.add_text(namespace.len())?;
        match json {
            Json::String(name) => self.by_name(name, &Map::new(), namespace),
            Json::Array(branches) => {
                let branches = branches.iter().map(|branch| self.any(branch, namespace));
                let kind = Kind::Union(branches.collect::<Result<_, _>>()?);
                Ok(self.add(kind, &Map::new()))
            }
            Json::Object(object) => {
                let kind = match text(object, "type")? {
                    "array" => Kind::Array(self.any(get(object, "items")?, namespace)?),
                    "map" => Kind::Map(self.any(get(object, "values")?, namespace)?),
                    kind @ ("record" | "error" | "enum" | "fixed") => {
                        return self.define(kind, object, namespace);
                    }
                    name => return self.by_name(name, object, namespace),
                };
                Ok(self.add(kind, object))
            }
            _ => Err(invalid("a type must be a name, an array or an object")),
        }
    }

    fn by_name(
        &mut self,
        name: &str,
        object: &Map<String, Json>,
        namespace: &str,
    ) -> Result<Id, FormatError> {
        let kind = match name {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "int" => Kind::Int,
            "long" => Kind::Long,
            "float" => Kind::Float,
            "double" => Kind::Double,
            "bytes" => Kind::Bytes,
            "string" => Kind::String,
            _ => {
                let known = self.named.get(&names::qualify(name, namespace));
                let known = known.or_else(|| self.named.get(name)).copied();
                return known.ok_or_else(|| invalid(format!("type {name} is not defined")));
            }
        };
        Ok(self.add(kind, object))
    }

    fn define(
        &mut self,
        kind: &str,
        object: &Map<String, Json>,
        enclosing: &str,
    ) -> Result<Id, FormatError> {
        let namespace = object.get("namespace").and_then(Json::as_str).unwrap_or(enclosing);
        let name = names::qualify(text(object, "name")?, namespace);
        self.visited.add_text(name.len())?;
        // Register the type first, since its fields may refer to it.
        let id = self.add(Kind::Null, object);
        self.named.insert(name.clone(), id);
        let mut text_bytes = name.len();
        let kind = match kind {
            "fixed" => {
                let size = get(object, "size")?.as_u64().and_then(|size| size.try_into().ok());
                Kind::Fixed(size.ok_or_else(|| invalid("\"size\" must be a number"))?)
            }
            "enum" => {
                let symbols = list(object, "symbols")?.iter().map(|s| s.as_str().map(Into::into));
                let symbols: Option<_> = symbols.collect();
                Kind::Enum(symbols.ok_or_else(|| invalid("symbols must be strings"))?)
            }
            _ => {
                let fields = list(object, "fields")?.iter();
                let fields = fields.map(|field| self.field(field, identifier::split(&name).0));
                let fields: Vec<Field> = fields.collect::<Result<_, _>>()?;
                text_bytes += fields.iter().map(|field| length(&field.attributes)).sum::<usize>();
                Kind::Record(fields)
            }
        };
        let node = &mut self.types.nodes[id];
        (node.kind, node.name) = (kind, Some(name));
        node.text_bytes += text_bytes;
        Ok(id)
    }

    fn field(&mut self, json: &Json, namespace: &str) -> Result<Field, FormatError> {
        let object = json.as_object().ok_or_else(|| invalid("a field must be an object"))?;
        let name = text(object, "name")?;
        let type_ = self.any(get(object, "type")?, namespace).map_err(|e| e.in_field(name))?;
        Ok(Field { name: name.to_owned(), type_, attributes: attributes(object) })
    }

    fn add(&mut self, kind: Kind, object: &Map<String, Json>) -> Id {
        let attributes = attributes(object);
        let text_bytes = length(&attributes);
        self.types.nodes.push(Node { kind, name: None, attributes, text_bytes });
        self.types.nodes.len() - 1
    }
}

/// All but the members that hold types.
fn attributes(object: &Map<String, Json>) -> Map<String, Json> {
    let own =
        object.iter().filter(|(key, _)| !["type", "fields", "items", "values"].contains(&&***key));
    own.map(|(key, value)| (key.clone(), value.clone())).collect()
}

fn length(attributes: &Map<String, Json>) -> usize {
    attributes.iter().map(|(key, value)| key.len() + value.to_string().len()).sum()
}

fn get<'a>(object: &'a Map<String, Json>, key: &str) -> Result<&'a Json, FormatError> {
    object.get(key).ok_or_else(|| invalid(format!("\"{key}\" is missing")))
}

fn text<'a>(object: &'a Map<String, Json>, key: &str) -> Result<&'a str, FormatError> {
    get(object, key)?.as_str().ok_or_else(|| invalid(format!("\"{key}\" must be a string")))
}

fn list<'a>(object: &'a Map<String, Json>, key: &str) -> Result<&'a Vec<Json>, FormatError> {
    get(object, key)?.as_array().ok_or_else(|| invalid(format!("\"{key}\" must be an array")))
}

fn invalid(why: impl std::fmt::Display) -> FormatError {
    FormatError::schema(format!("the Avro schema is not valid: {why}"))
}
