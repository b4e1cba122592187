//! Serializes types to JSON. Attribute order matches Avro's Java library, and thus stored schemas.

use schema_parser::avro::{Field, Id, Kind, Node, split_name};
use serde_json::{Map, Value, json};

use super::Schema;
use crate::format::json_text;

/// The canonical form. With `normalize`, properties and aliases are sorted.
pub(super) fn text(schema: &Schema, normalize: bool) -> String {
    Writer { schema, normalize, defined: schema.imported }.type_(schema.types.root, "").to_string()
}

struct Writer<'a> {
    schema: &'a Schema,
    normalize: bool,
    /// Named types with a lower id are already defined. Types are visited in parse order.
    defined: Id,
}

impl Writer<'_> {
    fn type_(&mut self, id: Id, namespace: &str) -> Value {
        let node = &self.schema.types[id];
        let mut object = object_with("type", node.label());
        match &node.kind {
            Kind::Union(branches) => {
                return branches.iter().map(|branch| self.type_(*branch, namespace)).collect();
            }
            Kind::Array(items) => add(&mut object, "items", Some(self.type_(*items, namespace))),
            Kind::Map(values) => add(&mut object, "values", Some(self.type_(*values, namespace))),
            _ if node.name.is_some() && id < self.defined => {
                return json!(relative(split_name(node.label(), ""), namespace));
            }
            _ if node.name.is_some() => {
                self.defined = id + 1;
                return self.definition(node, namespace);
            }
            _ if node.attributes.is_empty() => return json!(node.label()),
            _ => {}
        }
        self.add_properties(&mut object, &node.attributes, &[]);
        object.into()
    }

    fn definition(&mut self, node: &Node, enclosing: &str) -> Value {
        let (namespace, simple) = split_name(node.label(), "");
        let (keyword, key, content) = match &node.kind {
            Kind::Record(fields) => {
                let fields = fields.iter().map(|field| self.field(field, namespace)).collect();
                (if node.is_error { "error" } else { "record" }, "fields", fields)
            }
            Kind::Enum(symbols) => ("enum", "symbols", json!(symbols)),
            _ => ("fixed", "size", json!(node.attributes.get("size"))),
        };
        let mut object = object_with("type", keyword);
        add(&mut object, "name", Some(simple));
        add(&mut object, "namespace", (namespace != enclosing).then_some(namespace));
        add(&mut object, "doc", node.text("doc"));
        add(&mut object, key, Some(content));
        let mut reserved = vec!["name", "namespace", "doc", "aliases", key];
        if let Kind::Enum(_) = node.kind {
            add(&mut object, "default", node.text("default"));
            reserved.push("default");
        }
        self.add_properties(&mut object, &node.attributes, &reserved);
        let aliases = node.aliases.iter().map(|it| relative(split_name(it, namespace), namespace));
        self.add_aliases(&mut object, aliases.collect());
        object.into()
    }

    fn field(&mut self, field: &Field, namespace: &str) -> Value {
        let attributes = &field.attributes;
        let order = attributes.get("order").and_then(Value::as_str).map(str::to_ascii_lowercase);
        let mut object = object_with("name", &field.name);
        add(&mut object, "type", Some(self.type_(field.type_, namespace)));
        add(&mut object, "doc", attributes.get("doc").and_then(Value::as_str));
        add(
            &mut object,
            "default",
            attributes.get("default").map(|it| self.sort_if_normalizing(it.clone())),
        );
        add(&mut object, "order", order.filter(|order| order != "ascending"));
        self.add_aliases(&mut object, field.aliases.clone());
        self.add_properties(
            &mut object,
            attributes,
            &["name", "doc", "default", "order", "aliases"],
        );
        object.into()
    }

    fn sort_if_normalizing(&self, value: Value) -> Value {
        if self.normalize { json_text::sorted(value) } else { value }
    }

    /// Adds the extension attributes, such as `logicalType`.
    fn add_properties(
        &self,
        object: &mut Map<String, Value>,
        attributes: &Map<String, Value>,
        reserved: &[&str],
    ) {
        let mut properties = attributes.clone();
        properties.retain(|key, _| !reserved.contains(&key.as_str()));
        if let Value::Object(properties) = self.sort_if_normalizing(properties.into()) {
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

/// Returns a name as it is written inside the `enclosing` namespace.
fn relative((namespace, simple): (&str, &str), enclosing: &str) -> String {
    if namespace == enclosing { simple.to_owned() } else { format!("{namespace}.{simple}") }
}

fn object_with(key: &str, value: &str) -> Map<String, Value> {
    Map::from_iter([(key.to_owned(), value.into())])
}

fn add(object: &mut Map<String, Value>, key: &str, value: Option<impl Into<Value>>) {
    object.extend(value.map(|value| (key.to_owned(), value.into())));
}
