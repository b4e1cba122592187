//! Grouped streams and tables. Their aggregation methods are in `operators`.

use super::Graph;
use crate::datum::Datum;
use crate::topology::NodeId;
use std::marker::PhantomData;

/// Events grouped by key.
#[derive(Debug)]
pub struct KGroupedStream<K, V> {
    pub(crate) graph: Graph,
    pub(crate) node: NodeId,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Datum, V: Datum> KGroupedStream<K, V> {
    pub(crate) fn at(graph: &Graph, node: NodeId) -> KGroupedStream<K, V> {
        KGroupedStream { graph: graph.clone(), node, types: PhantomData }
    }
}

/// Table rows grouped by a new key.
#[derive(Debug)]
pub struct KGroupedTable<K, V> {
    pub(crate) graph: Graph,
    pub(crate) node: NodeId,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Datum, V: Datum> KGroupedTable<K, V> {
    pub(crate) fn at(graph: &Graph, node: NodeId) -> KGroupedTable<K, V> {
        KGroupedTable { graph: graph.clone(), node, types: PhantomData }
    }
}
