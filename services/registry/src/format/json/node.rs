//! A subschema, viewed as a conjunction of conditions.

use serde_json::Value;

use super::{Schema, TYPES};

static ANYTHING: Value = Value::Bool(true);

#[derive(Clone, Copy, Debug)]
pub(super) struct Node<'a> {
    schema: &'a Schema,
    document: usize,
    pub(super) value: &'a Value,
    /// Restricts the node to values of this type.
    pub(super) type_filter: Option<&'static str>,
}

/// Uniquely identifies a node within a schema.
pub(super) type Identity = (*const Value, Option<&'static str>);

impl<'a> Node<'a> {
    pub(super) fn root(schema: &'a Schema) -> Node<'a> {
        let value = schema.documents.first().map_or(&ANYTHING, |document| &document.root);
        Node { schema, document: 0, value, type_filter: None }
    }

    pub(super) fn identity(self) -> Identity {
        (self.value, self.type_filter)
    }

    pub(super) fn get(self, keyword: &str) -> Option<&'a Value> {
        self.value.get(keyword)
    }

    /// The value of a keyword, in the node's document.
    pub(super) fn keyword(self, keyword: &str) -> Option<Node<'a>> {
        self.get(keyword).map(|value| self.child(Some(value)))
    }

    /// Resolves the node's `$ref`.
    pub(super) fn target(self) -> Option<Node<'a>> {
        let (document, value) = self.schema.resolve(self.document, self.get("$ref")?.as_str()?)?;
        Some(Node { document, value, ..self })
    }

    pub(super) fn number(self, keyword: &str) -> Option<f64> {
        self.get(keyword)?.as_f64()
    }

    pub(super) fn list(self, keyword: &str) -> &'a [Value] {
        self.get(keyword).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    pub(super) fn members(
        self,
        keyword: &str,
    ) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
        self.get(keyword).and_then(Value::as_object).into_iter().flatten()
    }

    /// The schema of a property or an item. One that is missing accepts anything.
    pub(super) fn child(self, value: Option<&'a Value>) -> Node<'a> {
        Node { value: value.unwrap_or(&ANYTHING), type_filter: None, ..self }
    }

    /// Another schema for the same value.
    pub(super) fn sibling(self, value: &'a Value) -> Node<'a> {
        Node { value, ..self }
    }

    /// Returns the schemas that apply in addition to the node's keywords, with their paths.
    pub(super) fn conjuncts(self, path: &str) -> Vec<(Node<'a>, String)> {
        let target = self.target().map(|target| (target, path.to_owned()));
        let all = self.list("allOf").iter().enumerate();
        target
            .into_iter()
            .chain(all.map(|(i, v)| (self.sibling(v), format!("{path}/allOf/{i}"))))
            .collect()
    }

    /// Returns the lists of alternatives. The exclusivity of `oneOf` is ignored.
    pub(super) fn alternatives(self) -> impl Iterator<Item = (&'static str, &'a [Value])> {
        let present = ["anyOf", "oneOf"].into_iter().filter(move |key| self.get(key).is_some());
        present.map(move |keyword| (keyword, self.list(keyword)))
    }

    /// The values that `const` or `enum` allow.
    pub(super) fn values(self) -> Option<&'a [Value]> {
        let listed = || self.get("enum").map(|_| self.list("enum"));
        self.get("const").map(std::slice::from_ref).or_else(listed)
    }

    /// Returns the types that the node's own keywords allow. "number" means non-integers here.
    pub(super) fn types(self) -> impl Iterator<Item = &'static str> {
        TYPES.into_iter().filter(move |type_| self.allows(type_))
    }

    pub(super) fn allows(self, type_: &str) -> bool {
        let covers = |name: &Value| name == type_ || (name == "number" && type_ == "integer");
        self.value != &Value::Bool(false)
            && self.type_filter.is_none_or(|type_filter| type_filter == type_)
            && self.values().is_none_or(|values| values.iter().any(|value| type_of(value) == type_))
            && self
                .get("type")
                .is_none_or(|name| covers(name) || self.list("type").iter().any(covers))
    }
}

pub(super) fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.as_f64().is_some_and(|n| n.fract() == 0.0) => "integer",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
