//! The physical plan of a program.

mod explain;
mod fingerprint;
mod planner;
mod program;
mod stream;
mod waits;

use std::fmt;
use std::sync::Arc;

use sql::{Program, Relation};
use sql_types::{Field, Result, Zone};

pub(crate) use self::explain::{list, names};
pub(crate) use self::planner::{Planner, Step};
pub(crate) use self::stream::{Distribution, Properties, Stream};
pub use self::waits::Wait;
use crate::exchange::Routing;
use crate::operator::Operator;
use crate::{Failure, StoreId};

/// The operators of a program, and where they run. Each id is an index into one of these lists.
///
/// `Display` writes the result of `EXPLAIN`.
#[derive(Debug)]
pub struct Dataflow {
    pub zone: Zone,
    /// Each node follows its inputs.
    pub nodes: Vec<Node>,
    /// Exchanges connect the fragments without cycles, but not always from lower to higher ids.
    pub fragments: Vec<Fragment>,
    pub sources: Vec<Source>,
    pub exchanges: Vec<Exchange>,
    pub stores: Vec<Store>,
    pub sinks: Vec<Sink>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// `parallelism: 1`. Each source is sent to one task, which computes all views. Every commit is
    /// then correct for a prefix of each input partition.
    pub is_single_task: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FragmentId(pub usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SourceId(pub usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExchangeId(pub usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SinkId(pub usize);

/// The nodes that run together in one task. It reads either one source, or at least one exchange.
#[derive(Clone, Debug)]
pub struct Fragment {
    pub parallelism: Parallelism,
    pub nodes: Vec<NodeId>,
    pub inputs: Vec<ExchangeId>,
    pub outputs: Vec<ExchangeId>,
    pub stores: Vec<StoreId>,
    pub sinks: Vec<SinkId>,
}

/// The number of a fragment's tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parallelism {
    /// One per partition of the source's topic.
    Source(SourceId),
    /// Any number that the runtime chooses. It must not change while the fragment has state.
    Partitioned,
    Single,
}

#[derive(Debug)]
pub struct Node {
    /// Such as `revenue-aggregate`. It is unique, for metrics and errors.
    pub name: String,
    /// Such as `Aggregate`.
    pub title: &'static str,
    pub details: String,
    pub fragment: FragmentId,
    pub inputs: Vec<NodeId>,
    pub columns: Vec<Field>,
    pub stores: Vec<StoreId>,
    /// The output columns that have a watermark.
    pub(crate) watermarks: Vec<usize>,
    /// See [`Properties::has_versions`].
    pub(crate) has_versions: bool,
    /// Whether the number of current rows is independent of the length of the input.
    pub(crate) is_bounded: bool,
    pub(crate) kind: NodeKind,
}

impl Node {
    pub fn role(&self) -> Role {
        match self.kind {
            NodeKind::Source(source) => Role::Source(source),
            NodeKind::Receiver(exchange) => Role::Receiver(exchange),
            NodeKind::Operator(_) => Role::Operator,
            NodeKind::Sender(exchange) => Role::Sender(exchange),
            NodeKind::Sink(sink) => Role::Sink(sink),
        }
    }
}

/// The topic that a node reads or writes, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Source(SourceId),
    Receiver(ExchangeId),
    Operator,
    Sender(ExchangeId),
    Sink(SinkId),
}

#[derive(Debug)]
pub(crate) enum NodeKind {
    Source(SourceId),
    Receiver(ExchangeId),
    Operator(Factory),
    Sender(ExchangeId),
    Sink(SinkId),
}

/// Creates the operator of a node for each task.
pub(crate) struct Factory(pub Box<dyn Fn() -> Box<dyn Operator> + Send + Sync>);

impl fmt::Debug for Factory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Factory")
    }
}

/// The rows that the runtime decodes from a topic.
///
/// A record becomes a row of weight 1. In a table, that row replaces the one with its primary key,
/// and a row of weight −1 deletes it. A deletion needs only the key's columns, and has nulls in
/// those that are unknown. The dataflow checks `NOT NULL` and computes generated columns.
#[derive(Clone, Debug)]
pub struct Source {
    /// Its definition is [`Definition::Source`](sql::relation::Definition::Source). A table has
    /// two last columns that the program lacks: the partition and the timestamp of the record.
    pub relation: Arc<Relation>,
    /// The relation's columns that a row has, in ascending order. None is generated.
    pub columns: Vec<usize>,
    pub fragment: FragmentId,
}

/// A repartition topic. It has one partition for each task of its reader.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// A valid part of a topic name, which is unique among the exchanges.
    pub name: String,
    /// Identifies the contents and the format, as [`Store::fingerprint`] does.
    pub fingerprint: u128,
    /// `None` if the topic stays empty, and exists only so that its reader has a task.
    pub writer: Option<FragmentId>,
    pub reader: FragmentId,
    /// Whether the records carry watermarks, so that the reader must learn of idle writers.
    pub has_watermarks: bool,
    /// See [`Properties::has_versions`].
    pub(crate) has_versions: bool,
    pub(crate) routing: Routing,
}

#[derive(Clone, Debug)]
pub struct Store {
    /// A valid part of a topic name, which is unique among the stores. It consists of the name of a
    /// relation or a sink, and a role.
    pub name: String,
    /// A hash of the query that the contents derive from, and of their format. State can be kept
    /// across an edit if its name and its fingerprint are unchanged.
    pub fingerprint: u128,
    pub retention: Retention,
}

/// The limit on the size of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// It has a fixed number of entries.
    Constant,
    /// Watermarks remove entries.
    Watermark,
    /// The wall clock removes entries.
    Clock,
    /// Its input retracts rows as they expire. The planner derives this from `Unbounded`.
    Input,
    /// It grows with the number of rows or of keys.
    Unbounded,
}

/// The rows that the runtime encodes to a topic.
///
/// In an append-only sink, a row of weight `n` is written `n` times. Otherwise a row of weight 1 is
/// the new value of its key, and a row of weight −1 is a tombstone for its key.
#[derive(Clone, Debug)]
pub struct Sink {
    pub definition: sql::program::Sink,
    /// The view's columns. An updating view without a key also has a last `bigint` column that
    /// numbers identical rows from 1, and all columns form its key. That column belongs only in the
    /// record's key.
    pub columns: Vec<Field>,
    /// The columns of the record key. Only an append-only sink can have none. An empty key means
    /// that the view has at most one row.
    pub key: Option<Vec<usize>>,
    pub is_append_only: bool,
    /// Identifies the query and the key.
    pub fingerprint: u128,
}

impl Dataflow {
    /// Plans the sinks of a program.
    ///
    /// # Errors
    ///
    /// Rejects a view that cannot be maintained incrementally, with its location and an alternative.
    pub fn plan(program: &Program, options: Options) -> Result<Self> {
        program::plan(program, options)
    }

    /// Returns the column of each of [`Failure::values`], for a failure that `node` has reported.
    pub fn failed_columns(&self, node: NodeId, failure: &Failure) -> Vec<&Field> {
        let node = &self.nodes[node.0];
        let columns_of = |input: &NodeId| &self.nodes[input.0].columns;
        let mut columns: Vec<_> = match (failure.port, &node.inputs[..]) {
            _ if matches!(node.role(), Role::Receiver(_)) => node.columns.iter().collect(),
            (Some(port), inputs) => inputs.get(port).into_iter().flat_map(columns_of).collect(),
            (None, inputs @ [_, _]) => inputs.iter().flat_map(columns_of).collect(),
            (None, _) => node.columns.iter().collect(),
        };
        columns.truncate(failure.values.len());
        columns
    }

    /// Returns whether a stateful operator receives a watermark that derives from `source`.
    /// Otherwise no result waits for the end of that source's input.
    pub fn uses_watermark(&self, source: SourceId) -> bool {
        // One per node.
        let mut is_downstream: Vec<bool> = Vec::new();
        for node in &self.nodes {
            let mut inputs = node.inputs.iter().filter(|input| is_downstream[input.0]).peekable();
            let is_reached = inputs.peek().is_some() || node.role() == Role::Source(source);
            let has_state = node.role() == Role::Operator && !node.stores.is_empty();
            if has_state && inputs.any(|input| !self.nodes[input.0].watermarks.is_empty()) {
                return true;
            }
            is_downstream.push(is_reached);
        }
        false
    }
}
