//! A parsed Avro schema that retains all attributes, which `apache-avro` drops from primitive types.

mod error;
mod parse;
mod strict;

pub use error::{Error, ErrorKind};
pub use parse::{Mode, Parser};
use serde_json::{Map, Value as Json};

/// An index into [`Types`]. Referring to types by index allows cycles.
pub type Id = usize;

#[derive(Debug, Default)]
pub struct Types {
    pub nodes: Vec<Node>,
    pub root: Id,
}

#[derive(Debug)]
pub struct Node {
    pub kind: Kind,
    /// The full name of a record, an enum or a fixed.
    pub name: Option<String>,
    /// As written, so they may be relative to the namespace.
    pub aliases: Vec<String>,
    /// Whether a record was declared as `error`.
    pub is_error: bool,
    /// All members except `type` and the one that holds the nested types.
    pub attributes: Map<String, Json>,
    /// The length of the text that a reader's schema may copy from this type and its fields.
    pub text_bytes: usize,
}

#[derive(Debug, PartialEq)]
pub enum Kind {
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
pub struct Field {
    pub name: String,
    pub type_: Id,
    pub aliases: Vec<String>,
    pub attributes: Map<String, Json>,
}

impl std::ops::Index<Id> for Types {
    type Output = Node;

    fn index(&self, id: Id) -> &Node {
        &self.nodes[id]
    }
}

impl Types {
    /// The other branch of a union of null and one type.
    pub fn optional(&self, branches: &[Id]) -> Option<Id> {
        match *branches {
            [null, other] | [other, null] if self[null].kind == Kind::Null => Some(other),
            _ => None,
        }
    }
}

impl Node {
    pub fn text(&self, attribute: &str) -> Option<&str> {
        self.attributes.get(attribute)?.as_str()
    }

    /// The full name if there is one, or else the name of the kind.
    pub fn label(&self) -> &str {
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

    /// Returns the type's name for messages, which is unique within a union.
    pub fn describe(&self) -> String {
        self.name.as_ref().map_or_else(|| self.label().to_owned(), |name| format!("'{name}'"))
    }
}

/// Returns the namespace and the simple name. A name without a dot is in the `enclosing` namespace.
pub fn split_name<'a>(name: &'a str, enclosing: &'a str) -> (&'a str, &'a str) {
    name.rsplit_once('.').unwrap_or((enclosing, name))
}
