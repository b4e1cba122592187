//! Serializes types to JSON. Attribute order matches Avro's Java library, and thus stored schemas.

use serde_json::{Map, Value, json};

use super::{Body, Field, Named, Properties, Schema, Type};
use crate::format::json_text;

/// The canonical form. With `normalize`, properties and aliases are sorted.
pub(super) fn text(schema: &Schema, normalize: bool) -> String {
    Writer { schema, normalize, defined: schema.imported }.type_(&schema.root, "").to_string()
}

struct Writer<'a> {
    schema: &'a Schema,
    normalize: bool,
    /// Number of named types already defined. Types are visited in parse order.
    defined: usize,
}

impl Writer<'_> {
    fn type_(&mut self, type_: &Type, space: &str) -> Value {
        let (mut object, properties) = match type_ {
            Type::Primitive(name, properties) if properties.is_empty() => return json!(name),
            Type::Primitive(name, properties) => (begin("type", name), properties),
            Type::Array(inner, properties) | Type::Map(inner, properties) => {
                let is_array = matches!(type_, Type::Array(..));
                let (name, key) = if is_array { ("array", "items") } else { ("map", "values") };
                let mut object = begin("type", name);
                object.insert(key.to_owned(), self.type_(inner, space));
                (object, properties)
            }
            Type::Union(branches) => {
                return branches.iter().map(|branch| self.type_(branch, space)).collect();
            }
            Type::Named(index) if *index < self.defined => {
                return json!(self.schema.named[*index].name.within(space));
            }
            Type::Named(index) => return self.definition(&self.schema.named[*index], space),
        };
        self.add_properties(&mut object, properties);
        object.into()
    }

    fn definition(&mut self, named: &Named, around: &str) -> Value {
        self.defined += 1;
        let space = named.name.space.as_str();
        let (kind, key, content) = match &named.body {
            Body::Record { fields, is_error } => {
                let fields = fields.iter().map(|field| self.field(field, space)).collect();
                (if *is_error { "error" } else { "record" }, "fields", fields)
            }
            Body::Enum { symbols, .. } => ("enum", "symbols", json!(symbols)),
            Body::Fixed { size } => ("fixed", "size", json!(size)),
        };
        let mut object = begin("type", kind);
        add(&mut object, "name", Some(named.name.simple.as_str()));
        add(&mut object, "namespace", (space != around).then_some(space));
        add(&mut object, "doc", named.doc.as_deref());
        add(&mut object, key, Some(content));
        if let Body::Enum { default, .. } = &named.body {
            add(&mut object, "default", default.as_deref());
        }
        self.add_properties(&mut object, &named.properties);
        self.add_aliases(&mut object, named.aliases.iter().map(|a| a.within(space)).collect());
        object.into()
    }

    fn field(&mut self, field: &Field, space: &str) -> Value {
        let mut object = begin("name", &field.name);
        add(&mut object, "type", Some(self.type_(&field.type_, space)));
        add(&mut object, "doc", field.doc.as_deref());
        add(&mut object, "default", field.default.clone().map(|value| self.ordered(value)));
        add(&mut object, "order", field.order.as_deref());
        self.add_aliases(&mut object, field.aliases.clone());
        self.add_properties(&mut object, &field.properties);
        object.into()
    }

    fn ordered(&self, value: Value) -> Value {
        if self.normalize { json_text::sorted(value) } else { value }
    }

    fn add_properties(&self, object: &mut Map<String, Value>, properties: &Properties) {
        if let Value::Object(properties) = self.ordered(properties.clone().into()) {
            object.extend(properties);
        }
    }

    fn add_aliases(&self, object: &mut Map<String, Value>, mut aliases: Vec<String>) {
        if self.normalize {
            aliases.sort();
        }
        add(object, "aliases", (!aliases.is_empty()).then_some(aliases));
    }
}

fn begin(key: &str, value: &str) -> Map<String, Value> {
    Map::from_iter([(key.to_owned(), value.into())])
}

fn add(object: &mut Map<String, Value>, key: &str, value: Option<impl Into<Value>>) {
    object.extend(value.map(|value| (key.to_owned(), value.into())));
}
