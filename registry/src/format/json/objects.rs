//! Keywords about objects.

use std::collections::HashSet;

use regex::{Regex, RegexBuilder};
use serde_json::Value;

use super::compare::{Walk, accepts, unchanged};
use super::node::Node;
use super::scalars::sizes;
use super::validate::below;

/// Memory of one compiled pattern.
const MAX_PATTERN_BYTES: usize = 1 << 20;

pub(super) fn compare(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    sizes(walk, "Properties", reader, writer, path);
    required(walk, reader, writer, path);
    named(walk, reader, writer, path);
    unnamed(walk, reader, writer, path);
    for keyword in ["dependencies", "dependentRequired"] {
        for (name, needs) in reader.members(keyword) {
            let written = writer.get(keyword).and_then(|all| all.get(name));
            match (needs, written) {
                (Value::Array(needs), Some(Value::Array(has)))
                    if needs.iter().all(|n| has.contains(n)) => {}
                _ => unchanged(walk, name, Some(needs), written, &format!("{path}/{keyword}")),
            }
        }
    }
}

/// A property with a default may become required: deserializers fill it in.
fn required(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    let written: HashSet<_> = writer.list("required").iter().filter_map(Value::as_str).collect();
    for name in reader.list("required").iter().filter_map(Value::as_str) {
        let default = property(reader, name).and_then(|property| property.get("default"));
        if default.is_none() && !written.contains(name) {
            let what = format!("'{name}' is required, has no default, and is not always written");
            walk.report("REQUIRED_ATTRIBUTE_ADDED", &format!("{path}/required"), what);
        }
    }
}

fn property<'a>(node: Node<'a>, name: &str) -> Option<&'a Value> {
    node.get("properties")?.get(name)
}

fn additional(node: Node<'_>) -> Node<'_> {
    node.child(node.get("additionalProperties"))
}

/// The properties that either schema names.
fn named(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    let only_written = writer.members("properties").filter(|(n, _)| property(reader, n).is_none());
    let (of_reader, of_writer) = (Properties::new(reader), Properties::new(writer));
    for (name, _) in reader.members("properties").chain(only_written) {
        let path = below(&format!("{path}/properties"), name);
        let written = of_writer.schemas(name);
        for read in of_reader.schemas(name) {
            let Some((first, others)) = written.split_first() else { continue };
            if others.iter().any(|other| walk.fits(|walk| accepts(walk, read, *other, &path))) {
                continue;
            }
            // The two mistakes that people make most have messages of their own.
            let (kind, what) = match (read.value, first.value) {
                (_, Value::Bool(true)) if property(writer, name).is_none() => (
                    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                    "the writer allows any value there, since its additionalProperties is not false",
                ),
                (Value::Bool(false), _) if property(reader, name).is_none() => (
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                    "it is written, and the reader's additionalProperties is false",
                ),
                _ => {
                    accepts(walk, read, *first, &path);
                    continue;
                }
            };
            if !walk.fits(|walk| accepts(walk, read, *first, &path)) {
                walk.report(kind, &path, what);
            }
        }
    }
}

/// All other properties. Two patterns that differ may match the same name.
fn unnamed(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    let has = |node: Node<'_>, pattern| {
        node.get("patternProperties").and_then(|all| all.get(pattern)).is_some()
    };
    let only_written = || writer.members("patternProperties").filter(|(p, _)| !has(reader, *p));
    for (pattern, schema) in reader.members("patternProperties") {
        let (read, path) =
            (reader.child(Some(schema)), below(&format!("{path}/patternProperties"), pattern));
        match writer.get("patternProperties").and_then(|all| all.get(pattern)) {
            Some(same) => accepts(walk, read, writer.child(Some(same)), &path),
            None => {
                let all = writer.members("patternProperties").map(|(_, v)| writer.child(Some(v)));
                all.chain([additional(writer)]).for_each(|any| accepts(walk, read, any, &path));
            }
        }
    }
    let path = format!("{path}/additionalProperties");
    for written in only_written().map(|(_, v)| writer.child(Some(v))).chain([additional(writer)]) {
        accepts(walk, additional(reader), written, &path);
    }
}

/// Finds the schemas that hold for a property.
struct Properties<'a> {
    node: Node<'a>,
    patterns: Vec<(Regex, &'a Value)>,
}

impl<'a> Properties<'a> {
    /// A pattern that cannot be compiled, for example one that looks ahead, matches no name.
    fn new(node: Node<'a>) -> Self {
        let compile = |(pattern, schema): (&String, _)| {
            Some((RegexBuilder::new(pattern).size_limit(MAX_PATTERN_BYTES).build().ok()?, schema))
        };
        Properties {
            node,
            patterns: node.members("patternProperties").filter_map(compile).collect(),
        }
    }

    fn schemas(&self, name: &str) -> Vec<Node<'a>> {
        let matching = self.patterns.iter().filter(|(pattern, _)| pattern.is_match(name));
        let all = property(self.node, name).into_iter().chain(matching.map(|(_, schema)| *schema));
        let all: Vec<_> = all.map(|schema| self.node.child(Some(schema))).collect();
        if all.is_empty() { vec![additional(self.node)] } else { all }
    }
}
