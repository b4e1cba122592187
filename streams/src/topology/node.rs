//! Nodes, stores and topics of a topology.

use crate::processor::Supplier;
use crate::{Serde, Type};
use protocol::Str;
use std::fmt;

/// Index of a node in its topology.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub(crate) usize);

/// A step of the topology.
#[derive(Clone, Debug)]
pub struct Node {
    /// Unique in the topology.
    pub name: String,
    pub kind: NodeKind,
    pub children: Vec<NodeId>,
    /// Indexes into the topology's stores. Processors address stores by position in this list.
    pub stores: Vec<usize>,
    /// Types of the node's output.
    pub key: Type,
    pub value: Type,
}

impl Node {
    pub(crate) fn source_topic(&self) -> Option<&Topic> {
        match &self.kind {
            NodeKind::Source(source) => Some(&source.topic),
            _ => None,
        }
    }
}

/// The role of a node.
#[derive(Clone)]
pub enum NodeKind {
    Source(Source),
    Processor(Supplier),
    Sink(Sink),
}

impl fmt::Debug for NodeKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeKind::Source(source) => source.fmt(f),
            NodeKind::Processor(_) => f.write_str("Processor"),
            NodeKind::Sink(sink) => sink.fmt(f),
        }
    }
}

/// Reads a topic.
#[derive(Debug, Clone)]
pub struct Source {
    pub topic: Topic,
    pub key: Serde,
    pub value: Serde,
    /// Values are changes (old and new) of a table, in a repartition topic.
    pub changes: bool,
}

/// Writes a topic.
#[derive(Debug, Clone)]
pub struct Sink {
    pub topic: Topic,
    pub key: Serde,
    pub value: Serde,
    pub changes: bool,
}

/// A topic reference, independent of the application id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Topic {
    /// Named by the user; must exist.
    External(Str),
    /// `<application id>-<name>-repartition`, created by the worker.
    Repartition(Str),
}

impl Topic {
    pub(crate) fn is_repartition(&self) -> bool {
        matches!(self, Topic::Repartition(_))
    }

    pub fn full_name(&self, application_id: &str) -> Str {
        match self {
            Topic::External(name) => name.clone(),
            Topic::Repartition(name) => Str::from(format!("{application_id}-{name}-repartition")),
        }
    }
}
