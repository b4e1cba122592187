//! Avro schemas, following the Avro 1.12 specification.
//!
//! `apache-avro` is not used because its check ignores aliases of named types, compares names
//! without resolving them, and stops at the first incompatibility.

mod compare;
mod defaults;
mod name;
mod object;
mod parse;
#[cfg(test)]
mod tests;
mod write;

use serde_json::{Map, Value};

use super::{Import, InvalidSchema, Model, Parsed, json_text};
pub(super) use compare::compare;
use name::Name;

const PRIMITIVES: [&str; 8] =
    ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// Extension attributes, such as `logicalType`.
type Properties = Map<String, Value>;

#[derive(Debug)]
pub(super) struct Schema {
    root: Type,
    /// Imported types come first.
    named: Vec<Named>,
    imported: usize,
}

#[derive(Debug)]
enum Type {
    Primitive(&'static str, Properties),
    Array(Box<Type>, Properties),
    Map(Box<Type>, Properties),
    Union(Vec<Type>),
    /// An index of [`Schema::named`].
    Named(usize),
}

#[derive(Debug)]
struct Named {
    name: Name,
    aliases: Vec<Name>,
    doc: Option<String>,
    properties: Properties,
    body: Body,
}

#[derive(Debug)]
enum Body {
    Record { fields: Vec<Field>, is_error: bool },
    Enum { symbols: Vec<String>, default: Option<String> },
    Fixed { size: u64 },
}

#[derive(Debug)]
struct Field {
    name: String,
    type_: Type,
    doc: Option<String>,
    default: Option<Value>,
    /// `None` is ascending.
    order: Option<String>,
    aliases: Vec<String>,
    properties: Properties,
}

impl Schema {
    /// Returns a type's display name, which is unique within a union.
    fn describe(named: &[Named], type_: &Type) -> String {
        match type_ {
            Type::Primitive(name, _) => (*name).to_owned(),
            Type::Array(..) => "array".to_owned(),
            Type::Map(..) => "map".to_owned(),
            Type::Union(_) => "union".to_owned(),
            Type::Named(index) => format!("'{}'", named[*index].name),
        }
    }
}

pub(super) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Parsed, InvalidSchema> {
    let mut parser = parse::Parser::default();
    for import in imports {
        let parsed = json_text::read(import.text).and_then(|json| parser.type_(&json, "", ""));
        parsed.map_err(|error| error.in_import(import.name))?;
    }
    let imported = parser.named.len();
    let root = parser.type_(&json_text::read(text)?, "", "")?;
    let schema = Schema { root, named: parser.named, imported };
    let (canonical, normalized) = (write::text(&schema, false), write::text(&schema, true));
    Ok(Parsed { canonical, normalized, model: Model::Avro(schema) })
}
