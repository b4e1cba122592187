//! The type `jsonb`: JSON with exact numbers, and with objects whose keys are unique and sorted.
//!
//! A value is an immutable tree whose nodes are shared, so extracting a part copies nothing. Each
//! node records its depth and size. The constructors enforce [`MAX_DEPTH`] and [`MAX_VALUE_BYTES`],
//! which bounds every recursion over a value.

mod compare;
mod convert;
mod parse;
#[cfg(test)]
mod tests;
mod write;

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use crate::{Error, MAX_VALUE_BYTES, Numeric, Result, SqlState, Text};

/// The maximum nesting of arrays and objects.
pub const MAX_DEPTH: usize = 128;

/// A JSON value. A clone does not allocate.
///
/// `Display` writes PostgreSQL's text form, such as `{"a": [1, 2]}`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Jsonb(Arc<Node>);

#[derive(PartialEq, Eq, Hash)]
struct Node {
    /// The memory of the tree, as if none of it were shared.
    size: usize,
    /// The nesting of arrays and objects, which is 0 for a scalar.
    depth: usize,
    value: Value,
}

/// The memory of a node without its content, including the two counters of its `Arc`.
const NODE_BYTES: usize = size_of::<Node>() + 2 * size_of::<usize>();

/// The content of a [`Jsonb`].
#[derive(Debug, PartialEq, Eq, Hash)]
pub enum Value {
    Null,
    Bool(bool),
    /// A finite number.
    Number(Numeric),
    String(Text),
    Array(Box<[Jsonb]>),
    /// Members with unique keys, sorted by the key's length and then by its bytes.
    Object(Box<[(Text, Jsonb)]>),
}

impl Jsonb {
    pub fn null() -> Self {
        Self::scalar(Value::Null, 0)
    }

    pub fn boolean(value: bool) -> Self {
        Self::scalar(Value::Bool(value), 0)
    }

    /// Returns a number. NaN and the infinities become strings, because JSON lacks them.
    pub fn number(value: Numeric) -> Self {
        let Some(scale) = value.scale() else { return Self::string(value.to_string()) };
        // The scale counts so that the size also bounds the text of a number such as 1e-9999.
        let content_bytes = value.heap_size() + usize::from(scale);
        Self::scalar(Value::Number(value), content_bytes)
    }

    pub fn string(text: impl Into<Text>) -> Self {
        let text = text.into();
        let content_bytes = text.len();
        Self::scalar(Value::String(text), content_bytes)
    }

    /// Returns an array.
    ///
    /// # Errors
    /// If it is too large or too deep.
    pub fn array(elements: Vec<Self>) -> Result<Self> {
        let size = elements.iter().map(|element| size_of::<Self>() + element.0.size).sum();
        let depth = elements.iter().map(|element| element.0.depth).max().unwrap_or(0);
        Self::container(Value::Array(elements.into()), size, depth)
    }

    /// Returns an object. If a key is repeated, its last value is kept.
    ///
    /// # Errors
    /// If it is too large or too deep.
    pub fn object(mut members: Vec<(Text, Self)>) -> Result<Self> {
        // The sort is stable and `dedup_by` keeps the first of equal keys.
        members.reverse();
        members.sort_by(|(left, _), (right, _)| storage_order(left, right));
        members.dedup_by(|(left, _), (right, _)| left == right);
        let sizes = members.iter().map(|(key, value)| key.len() + value.0.size);
        let size = size_of_val(members.as_slice()) + sizes.sum::<usize>();
        let depth = members.iter().map(|(_, value)| value.0.depth).max().unwrap_or(0);
        Self::container(Value::Object(members.into()), size, depth)
    }

    fn scalar(value: Value, content_bytes: usize) -> Self {
        Self(Arc::new(Node { size: NODE_BYTES + content_bytes, depth: 0, value }))
    }

    fn container(value: Value, content_bytes: usize, content_depth: usize) -> Result<Self> {
        let node = Node { size: NODE_BYTES + content_bytes, depth: content_depth + 1, value };
        check_size(node.size)?;
        check_depth(node.depth)?;
        Ok(Self(Arc::new(node)))
    }

    #[inline]
    pub fn value(&self) -> &Value {
        &self.0.value
    }

    pub fn is_null(&self) -> bool {
        matches!(self.value(), Value::Null)
    }

    /// Returns whether the value is neither an array nor an object.
    pub fn is_scalar(&self) -> bool {
        self.0.depth == 0
    }

    pub fn as_str(&self) -> Option<&str> {
        match self.value() {
            Value::String(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the value of an object's key.
    pub fn get(&self, key: &str) -> Option<&Self> {
        let Value::Object(members) = self.value() else { return None };
        let index = members.binary_search_by(|(other, _)| storage_order(other, key)).ok()?;
        members.get(index).map(|(_, value)| value)
    }

    /// Returns the name that `jsonb_typeof` returns.
    pub fn type_name(&self) -> &'static str {
        match self.value() {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(_) => "array",
            Value::Object(_) => "object",
        }
    }

    /// Returns the approximate memory that the value uses.
    pub fn heap_size(&self) -> usize {
        self.0.size
    }
}

impl fmt::Debug for Jsonb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

fn storage_order(left: &str, right: &str) -> Ordering {
    left.len().cmp(&right.len()).then_with(|| left.cmp(right))
}

fn check_size(bytes: usize) -> Result<()> {
    if bytes > MAX_VALUE_BYTES { Err(too_large()) } else { Ok(()) }
}

fn too_large() -> Error {
    let message = format!("a jsonb value exceeds the limit of {} MiB", MAX_VALUE_BYTES >> 20);
    Error::new(SqlState::ProgramLimitExceeded, message)
}

fn check_depth(depth: usize) -> Result<()> {
    if depth > MAX_DEPTH {
        let message = format!("a jsonb value is nested deeper than {MAX_DEPTH} levels");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(())
}
