//! Grouped inputs of `count`, `aggregate` and `reduce`.

use crate::app::{Flow, Shape};
use crate::processor::{self, AggregateFn};
use crate::topology::{GraphBuilder, NodeId, StoreDefinition, Supplier};
use crate::{Format, Serde, Type, Value};
use std::fmt::Debug;

/// The functions that aggregate a group.
#[derive(Clone)]
pub(crate) struct Aggregation {
    /// The initial aggregate. Null for `reduce`.
    pub init: Value,
    pub add: AggregateFn,
    /// Set if [`Groups::subtracts`].
    pub subtract: Option<AggregateFn>,
    /// Set if [`Groups::merges`]. The record's value is the other aggregate.
    pub merge: Option<AggregateFn>,
    pub ty: Type,
}

pub(crate) trait Groups: Debug + Send + Sync {
    /// Returns a description for messages, such as `a grouped stream`.
    fn describe(&self) -> &'static str;

    /// Whether members leave their group, as the rows of a table do.
    fn subtracts(&self) -> bool {
        false
    }

    /// Whether two groups can become one, as sessions do.
    fn merges(&self) -> bool {
        false
    }

    fn windowed(&self) -> Option<super::WindowedGroups> {
        None
    }

    /// Aggregates `flow`, which has these groups, into the store `name`.
    fn aggregate(
        &self,
        graph: &mut GraphBuilder,
        name: &str,
        flow: Flow,
        aggregation: Aggregation,
    ) -> Flow;
}

/// The records of a stream, by key.
#[derive(Debug)]
pub(crate) struct StreamGroups;

/// The rows of a table, grouped by a new key.
#[derive(Debug)]
pub(crate) struct TableGroups;

impl StreamGroups {
    pub(crate) fn node(
        graph: &mut GraphBuilder,
        store: (&str, Format),
        parent: NodeId,
        of: Aggregation,
    ) -> NodeId {
        stored(graph, store, parent, processor::stream_aggregate(of.init, of.add), of.ty)
    }
}

impl TableGroups {
    pub(crate) fn node(
        graph: &mut GraphBuilder,
        store: (&str, Format),
        parent: NodeId,
        of: Aggregation,
    ) -> NodeId {
        stored(
            graph,
            store,
            parent,
            processor::table_aggregate(of.init, of.add, of.subtract),
            of.ty,
        )
    }
}

impl Groups for StreamGroups {
    fn describe(&self) -> &'static str {
        "a grouped stream"
    }

    fn aggregate(&self, graph: &mut GraphBuilder, name: &str, flow: Flow, of: Aggregation) -> Flow {
        let store = (name, Serde::for_type(&flow.key).into());
        let (value, node) = (of.ty.clone(), StreamGroups::node(graph, store, flow.node, of));
        Flow { node, shape: Shape::Table, value, ..flow }
    }
}

impl Groups for TableGroups {
    fn describe(&self) -> &'static str {
        "a grouped table"
    }

    fn subtracts(&self) -> bool {
        true
    }

    fn aggregate(&self, graph: &mut GraphBuilder, name: &str, flow: Flow, of: Aggregation) -> Flow {
        let store = (name, Serde::for_type(&flow.key).into());
        let (value, node) = (of.ty.clone(), TableGroups::node(graph, store, flow.node, of));
        Flow { node, shape: Shape::Table, value, ..flow }
    }
}

/// A node that keeps its aggregates in the store `name`, whose keys have the format `key`.
fn stored(
    graph: &mut GraphBuilder,
    (name, key): (&str, Format),
    parent: NodeId,
    supplier: Supplier,
    aggregate: Type,
) -> NodeId {
    graph.add_store(StoreDefinition::key_value(name, key, Serde::for_type(&aggregate)));
    let types = (graph.types_of(parent).0, aggregate);
    let node = graph.processor(name, parent, supplier, &[name], types);
    graph.set_stored_view(node, name);
    node
}
