//! The lookup steps of a topology. See [`crate::lookup`].

use super::{GraphBuilder, NodeId, Subtopology, Topology};
use crate::lookup::{Definition, SqlDriver};
use std::collections::BTreeSet;
use std::sync::Arc;

#[derive(Clone, Debug, Default)]
pub(crate) struct Lookups {
    pub steps: Vec<(NodeId, Arc<Definition>)>,
    pub sql_driver: Option<Arc<dyn SqlDriver>>,
}

impl GraphBuilder {
    /// Returns whether the records of `node` depend only on the task's current input, so that a
    /// preview can compute them in advance.
    pub(crate) fn can_preview(&self, node: NodeId) -> bool {
        let ancestors = self.ancestors_in_task(node);
        ancestors.iter().all(|id| self.nodes[id.0].stores.is_empty())
            && !self.globals.readers.iter().any(|(reader, _)| ancestors.contains(reader))
    }
}

impl Topology {
    /// Returns the nodes of `part` that lead to a lookup step, including those steps.
    pub(crate) fn preview_nodes(&self, part: &Subtopology) -> Vec<NodeId> {
        let mut found: BTreeSet<NodeId> = self.lookups.steps.iter().map(|(id, _)| *id).collect();
        for id in part.nodes.iter().rev() {
            if self.node(*id).children.iter().any(|child| found.contains(child)) {
                found.insert(*id);
            }
        }
        part.nodes.iter().copied().filter(|id| found.contains(id)).collect()
    }
}
