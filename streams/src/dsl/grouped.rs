//! Grouped streams and tables. Their aggregation methods are in `operators`.

use super::{Datum, Graph, KTable};
use crate::operators::{Aggregation, StreamGroups, TableGroups};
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

    pub(crate) fn aggregated<A: Datum>(
        &self,
        name: &str,
        aggregation: Aggregation,
    ) -> KTable<K, A> {
        let node =
            StreamGroups::node(&mut self.graph.lock(), (name, K::format()), self.node, aggregation);
        KTable::stored(&self.graph, node, name)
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

    pub(crate) fn aggregated<A: Datum>(
        &self,
        name: &str,
        aggregation: Aggregation,
    ) -> KTable<K, A> {
        let node =
            TableGroups::node(&mut self.graph.lock(), (name, K::format()), self.node, aggregation);
        KTable::stored(&self.graph, node, name)
    }
}
