//! Array keywords.

use serde_json::Value;

use super::compare::{Walk, accepts};
use super::node::Node;
use super::scalars::sizes;

pub(super) fn compare(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    sizes(walk, "Items", reader, writer, path);
    let is_unique = |node: Node<'_>| node.get("uniqueItems") == Some(&Value::Bool(true));
    if is_unique(reader) && !is_unique(writer) {
        let message = "the writer may repeat items";
        walk.report("UNIQUE_ITEMS_ADDED", &format!("{path}/uniqueItems"), message);
    }
    // One extra position represents all remaining items.
    let positions =
        reader.list(keywords(reader).0).len().max(writer.list(keywords(writer).0).len());
    for position in 0..=positions {
        let (item, segment) = item_at(reader, position);
        accepts(walk, item, item_at(writer, position).0, &format!("{path}/{segment}"));
    }
}

/// Returns the keywords for prefix items and remaining items, which changed in draft 2020-12.
fn keywords(node: Node<'_>) -> (&'static str, &'static str) {
    match node.get("items") {
        Some(Value::Array(_)) => ("items", "additionalItems"),
        _ => ("prefixItems", "items"),
    }
}

fn item_at(node: Node<'_>, position: usize) -> (Node<'_>, String) {
    let (prefix_keyword, rest_keyword) = keywords(node);
    match node.list(prefix_keyword).get(position) {
        Some(item) => (node.child(Some(item)), format!("{prefix_keyword}/{position}")),
        None => (node.child(node.get(rest_keyword)), rest_keyword.to_owned()),
    }
}
