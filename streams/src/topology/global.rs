//! Global tables: every worker has all their rows, and all its tasks may read them.

use super::{GraphBuilder, NodeId, Subtopology, Topology};
use crate::Format;
use crate::store::GlobalTable;
use protocol::Str;

#[derive(Clone, Debug, Default)]
pub(crate) struct Globals {
    pub tables: Vec<GlobalTable>,
    /// The nodes that look rows up, each with the index of its table.
    pub readers: Vec<(NodeId, usize)>,
}

impl Topology {
    /// Whether the results of `part` depend on how far a global table is read.
    pub(crate) fn reads_global_table(&self, part: &Subtopology) -> bool {
        self.globals.readers.iter().any(|(reader, _)| part.nodes.contains(reader))
    }
}

/// A global table as its joins see it.
#[derive(Clone, Debug)]
pub(crate) struct GlobalRows {
    /// Index into the topology's global tables.
    pub index: usize,
    pub name: Str,
    pub key: Format,
    pub value: Format,
}

impl GlobalRows {
    pub(crate) fn add(graph: &mut GraphBuilder, table: GlobalTable) -> GlobalRows {
        let (name, (key, value)) = (table.name.clone(), table.formats.clone());
        GlobalRows { index: graph.add_global_table(table), name, key, value }
    }
}
