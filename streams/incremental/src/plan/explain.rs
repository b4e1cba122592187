//! The text of `EXPLAIN`.

use std::fmt::{self, Display, Formatter};

use sql_types::Field;

use super::{Dataflow, NodeId, NodeKind, Parallelism, Retention};

/// Joins items with commas.
pub(crate) fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// Lists the names of some of the `columns`.
pub(crate) fn names(columns: &[Field], indexes: &[usize]) -> String {
    list(indexes.iter().filter_map(|index| columns.get(*index)).map(|column| &column.name))
}

/// Lists each fragment's nodes in data flow order. A node names its inputs unless it reads only the
/// previous line.
impl Display for Dataflow {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (index, fragment) in self.fragments.iter().enumerate() {
            write!(f, "Fragment {index}: ")?;
            match fragment.parallelism {
                Parallelism::Source(source) => {
                    let name = &self.sources[source.0].relation.name;
                    writeln!(f, "one task per partition of {name}")?;
                }
                Parallelism::Partitioned => writeln!(f, "parallel tasks")?,
                Parallelism::Single => writeln!(f, "one task")?,
            }
            let line_of = |id: &NodeId| fragment.nodes.partition_point(|other| other < id) + 1;
            for id in &fragment.nodes {
                let node = &self.nodes[id.0];
                let line = line_of(id);
                write!(f, "  {line}. {}", node.title)?;
                let inputs: Vec<_> = node.inputs.iter().map(line_of).collect();
                let is_receiver = matches!(node.kind, NodeKind::Receiver(_));
                if !is_receiver && !inputs.is_empty() && inputs != [line - 1] {
                    write!(f, " of {}", list(inputs))?;
                }
                if !node.details.is_empty() {
                    write!(f, ": {}", node.details)?;
                }
                writeln!(f)?;
                for store in node.stores.iter().map(|id| &self.stores[id.0]) {
                    writeln!(f, "       state {}: {}", store.name, store.retention)?;
                }
            }
        }
        Ok(())
    }
}

impl Display for Retention {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Constant => "constant size",
            Self::Watermark => "expires by watermark",
            Self::Clock => "expires by the clock",
            Self::Input => "expires with its input",
            Self::Unbounded => "UNBOUNDED",
        })
    }
}
