//! `KTable`: the latest value of each key, and its changes. Its methods are in `operators`.

use super::Graph;
use crate::datum::Datum;
use crate::processor::{Supplier, ValueFn};
use crate::topology::NodeId;
use protocol::Str;
use std::marker::PhantomData;

/// A table with keys of type `K` and rows of type `V`. Closures never see a deleted row.
#[derive(Debug)]
pub struct KTable<K, V> {
    pub(crate) graph: Graph,
    pub(crate) node: NodeId,
    store: Option<Str>,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Datum, V: Datum> KTable<K, V> {
    /// Creates an unmaterialized table.
    pub(crate) fn at(graph: &Graph, node: NodeId) -> KTable<K, V> {
        KTable { graph: graph.clone(), node, store: None, types: PhantomData }
    }

    pub(crate) fn stored(graph: &Graph, node: NodeId, store: &str) -> KTable<K, V> {
        KTable { store: Some(Str::copy(store)), ..KTable::at(graph, node) }
    }

    /// Returns the store's name if the table is materialized.
    pub fn store_name(&self) -> Option<&str> {
        self.store.as_deref()
    }

    /// Adds a stateless step that maps each row with `row`.
    pub(crate) fn with_same_keys<W: Datum>(
        &self,
        operation: &str,
        supplier: Supplier,
        row: ValueFn,
    ) -> KTable<K, W> {
        let mut graph = self.graph.lock();
        let node = graph.stateless::<K, W>(operation, self.node, supplier);
        graph.derive_view(node, self.node, row);
        KTable::at(&self.graph, node)
    }
}
