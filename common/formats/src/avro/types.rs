//! A parsed Avro schema that retains all attributes.

use serde_json::{Map, Value as Json};

use super::names;

/// An index into [`Types`]. Referring to types by index allows cycles.
pub(super) type Id = usize;

#[derive(Debug, Default)]
pub(super) struct Types {
    pub(super) nodes: Vec<Node>,
    pub(super) root: Id,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    /// The full name of a record, an enum or a fixed.
    pub(super) name: Option<String>,
    pub(super) attributes: Map<String, Json>,
    /// The length of the text that a reader's schema may copy from this type and its fields.
    pub(super) text_bytes: usize,
}

#[derive(Debug, PartialEq)]
pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(Id),
    Map(Id),
    Union(Vec<Id>),
    Record(Vec<Field>),
    Enum(Vec<String>),
    Fixed(usize),
}

#[derive(Debug, PartialEq)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) type_: Id,
    pub(super) attributes: Map<String, Json>,
}

impl std::ops::Index<Id> for Types {
    type Output = Node;

    fn index(&self, id: Id) -> &Node {
        &self.nodes[id]
    }
}

impl Types {
    /// The other branch of a union of null and one type.
    pub(super) fn optional(&self, branches: &[Id]) -> Option<Id> {
        match *branches {
            [null, other] | [other, null] if self[null].kind == Kind::Null => Some(other),
            _ => None,
        }
    }

    /// The types of key and value, if an array of `item` stands for a map.
    pub(super) fn map_entry(&self, item: Id) -> Option<(Id, Id)> {
        let node = &self[item];
        let marked = node.name.as_deref() == Some(names::MAP_ENTRY)
            || node.text(names::INTERNAL_TYPE) == Some("MapEntry");
        let Kind::Record(fields) = &node.kind else { return None };
        let [key, value] = fields.as_slice() else { return None };
        (marked && key.name == "key" && value.name == "value").then_some((key.type_, value.type_))
    }
}

impl Node {
    pub(super) fn text(&self, attribute: &str) -> Option<&str> {
        self.attributes.get(attribute)?.as_str()
    }

    /// The full name if there is one, or else the name of the kind.
    pub(super) fn label(&self) -> &str {
        self.name.as_deref().unwrap_or(match self.kind {
            Kind::Null => "null",
            Kind::Boolean => "boolean",
            Kind::Int => "int",
            Kind::Long => "long",
            Kind::Float => "float",
            Kind::Double => "double",
            Kind::Bytes | Kind::Fixed(_) => "bytes",
            Kind::String | Kind::Enum(_) => "string",
            Kind::Array(_) => "array",
            Kind::Map(_) | Kind::Record(_) => "map",
            Kind::Union(_) => "union",
        })
    }
}
