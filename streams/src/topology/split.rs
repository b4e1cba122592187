//! Splits a topology into subtopologies.

use super::{Node, NodeId, NodeKind, Subtopology};
use std::collections::BTreeMap;

/// The connected parts, numbered by their first node; nodes are connected by edges and by shared
/// stores.
pub(super) fn split(nodes: &[Node]) -> Vec<Subtopology> {
    let mut groups = Groups::new(nodes.len());
    let mut store_user: BTreeMap<usize, usize> = BTreeMap::new();
    for (i, node) in nodes.iter().enumerate() {
        for child in &node.children {
            groups.join(i, child.0);
        }
        for store in &node.stores {
            let first = *store_user.entry(*store).or_insert(i);
            groups.join(i, first);
        }
    }
    group(nodes, |node| groups.root(node))
}

/// Returns one part for each result of `part_of`, in ascending order.
pub(super) fn group(nodes: &[Node], mut part_of: impl FnMut(usize) -> usize) -> Vec<Subtopology> {
    let mut parts: BTreeMap<usize, Subtopology> = BTreeMap::new();
    for (i, node) in nodes.iter().enumerate() {
        let part = parts.entry(part_of(i)).or_default();
        part.nodes.push(NodeId(i));
        match &node.kind {
            NodeKind::Source(source) => {
                if !part.sources.contains(&source.topic) {
                    part.sources.push(source.topic.clone());
                }
            }
            NodeKind::Sink(sink) => {
                if !part.sinks.contains(&sink.topic) {
                    part.sinks.push(sink.topic.clone());
                }
            }
            NodeKind::Processor(_) => {}
        }
        for store in &node.stores {
            if !part.stores.contains(store) {
                part.stores.push(*store);
            }
        }
    }
    parts.into_values().collect()
}

/// Union-find whose root is the smallest member.
struct Groups(Vec<usize>);

impl Groups {
    fn new(count: usize) -> Groups {
        Groups((0..count).collect())
    }

    fn root(&mut self, mut i: usize) -> usize {
        while self.0[i] != i {
            self.0[i] = self.0[self.0[i]];
            i = self.0[i];
        }
        i
    }

    fn join(&mut self, a: usize, b: usize) {
        let a = self.root(a);
        let b = self.root(b);
        self.0[a.max(b)] = a.min(b);
    }
}
