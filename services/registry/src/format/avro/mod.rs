//! Avro schemas, following the Avro 1.12 specification.
//!
//! `apache-avro` is not used because its check ignores aliases of named types, compares names
//! without resolving them, and stops at the first incompatibility.

mod compare;
mod name;
mod object;
mod parse;
#[cfg(test)]
mod tests;
mod write;

use name::Name;
use serde_json::{Map, Value};

use super::{Import, InvalidSchema, Model, Parsed, json_text};

pub(super) use compare::compare;

/// Maximum values visited per schema. Unions of records can make a short default expensive.
const MAX_STEPS: usize = 1_000_000;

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

    pub(super) fn invalid_default(&self) -> Option<InvalidSchema> {
        let mut steps = MAX_STEPS;
        for named in &self.named[self.imported..] {
            let Body::Record { fields, .. } = &named.body else { continue };
            for field in fields {
                if let Some(default) = &field.default
                    && !self.holds(&field.type_, default, &mut steps)
                {
                    let type_ = Schema::describe(&self.named, &field.type_);
                    let what = match steps {
                        0 => format!("checking the defaults takes more than {MAX_STEPS} steps"),
                        _ => format!("the default {default} is not a value of the type {type_}"),
                    };
                    return Some(InvalidSchema::at(
                        &format!("{}.{}", named.name, field.name),
                        what,
                    ));
                }
            }
        }
        None
    }

    fn holds(&self, type_: &Type, value: &Value, steps: &mut usize) -> bool {
        let Some(left) = steps.checked_sub(1) else { return false };
        *steps = left;
        match (type_, value) {
            (Type::Primitive(name, _), _) => is_primitive(name, value),
            (Type::Array(item, _), Value::Array(all)) => {
                all.iter().all(|value| self.holds(item, value, steps))
            }
            (Type::Map(item, _), Value::Object(all)) => {
                all.values().all(|value| self.holds(item, value, steps))
            }
            (Type::Union(branches), _) => branches.iter().any(|b| self.holds(b, value, steps)),
            (Type::Named(index), _) => match (&self.named[*index].body, value) {
                (Body::Record { fields, .. }, Value::Object(given)) => {
                    fields.iter().all(|field| match given.get(&field.name) {
                        Some(value) => self.holds(&field.type_, value, steps),
                        None => field.default.is_some(),
                    })
                }
                (Body::Enum { symbols, .. }, Value::String(symbol)) => symbols.contains(symbol),
                (Body::Fixed { .. }, Value::String(_)) => true,
                _ => false,
            },
            _ => false,
        }
    }
}

fn is_primitive(name: &str, value: &Value) -> bool {
    match name {
        "null" => value.is_null(),
        "boolean" => value.is_boolean(),
        "int" => value.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
        "long" => value.is_i64(),
        // JSON has no number for NaN and the infinities.
        "float" | "double" => {
            value.is_number() || value.as_str().is_some_and(|text| text.parse::<f64>().is_ok())
        }
        _ => value.is_string(),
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
