//! Finds the places where one relation's watermark can hold back the rows of another.

use std::collections::BTreeSet;

use super::{Dataflow, FragmentId, NodeId, Role, SourceId};

/// An operator whose results wait for one of its two or more inputs.
#[derive(Clone, Debug)]
pub struct Wait {
    pub operator: NodeId,
    pub input: NodeId,
    /// The sources that determine the watermark of `input`, and that of no other input.
    pub sources: Vec<SourceId>,
}

impl Dataflow {
    /// Returns the waits of a fragment's operators.
    pub fn waits(&self, fragment: FragmentId) -> Vec<Wait> {
        let sources = self.watermark_sources();
        let mut waits = Vec::new();
        for &operator in &self.fragments[fragment.0].nodes {
            let node = &self.nodes[operator.0];
            if node.inputs.len() < 2 || node.watermarks.is_empty() {
                continue;
            }
            // A temporal join waits only for its table.
            let is_table = |input: &NodeId| self.nodes[input.0].has_versions;
            let has_table = node.inputs.iter().any(is_table);
            for (port, input) in node.inputs.iter().enumerate() {
                if has_table && !is_table(input) {
                    continue;
                }
                let is_shared = |source: &SourceId| {
                    let mut inputs = node.inputs.iter().enumerate();
                    inputs.any(|(other, it)| other != port && sources[it.0].contains(source))
                };
                let mut own = Vec::from_iter(sources[input.0].iter().copied());
                own.retain(|source| !is_shared(source) && self.uses_watermark(*source));
                if !own.is_empty() {
                    waits.push(Wait { operator, input: *input, sources: own });
                }
            }
        }
        waits
    }

    /// Returns the sources that each node's rows derive from, unless a watermark was lost on the way.
    fn watermark_sources(&self) -> Vec<BTreeSet<SourceId>> {
        let mut all: Vec<BTreeSet<SourceId>> = Vec::new();
        for node in &self.nodes {
            let mut sources = BTreeSet::new();
            if let Role::Source(source) = node.role() {
                sources.insert(source);
            }
            for input in &node.inputs {
                let had_watermark = !self.nodes[input.0].watermarks.is_empty();
                let is_sender = matches!(node.role(), Role::Sender(_));
                if !had_watermark || !node.watermarks.is_empty() || is_sender {
                    sources.extend(&all[input.0]);
                }
            }
            all.push(sources);
        }
        all
    }
}
