//! `KStream`: a stream of events. Its methods are in `operators`.

use super::Graph;
use crate::datum::Datum;
use crate::processor::Supplier;
use crate::topology::NodeId;
use std::marker::PhantomData;

/// A stream of events with keys of type `K` and values of type `V`.
///
/// A null where a closure takes a plain type sends the record to the error handler; take an
/// `Option` where nulls are to be expected (keys of a topic without keys, for instance).
#[derive(Debug)]
pub struct KStream<K, V> {
    pub(crate) graph: Graph,
    pub(crate) node: NodeId,
    /// The key was changed since the topic: grouping must repartition.
    pub(crate) key_changed: bool,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Datum, V: Datum> KStream<K, V> {
    pub(crate) fn at(graph: &Graph, node: NodeId, key_changed: bool) -> KStream<K, V> {
        KStream { graph: graph.clone(), node, key_changed, types: PhantomData }
    }

    pub(crate) fn with_same_keys<W: Datum>(
        &self,
        operation: &str,
        supplier: Supplier,
    ) -> KStream<K, W> {
        let node = self.graph.lock().stateless::<K, W>(operation, self.node, supplier);
        KStream::at(&self.graph, node, self.key_changed)
    }

    pub(crate) fn with_new_keys<L: Datum, W: Datum>(
        &self,
        operation: &str,
        supplier: Supplier,
    ) -> KStream<L, W> {
        let node = self.graph.lock().stateless::<L, W>(operation, self.node, supplier);
        KStream::at(&self.graph, node, true)
    }

    /// Returns a node partitioned by key, using the repartition topic `name` if the key changed.
    pub(crate) fn partitioned(&self, name: &str) -> NodeId {
        if self.key_changed {
            self.graph.lock().repartition_stream_with(name, self.node, K::format())
        } else {
            self.graph.lock().require_copartitioning(&[self.node]);
            self.node
        }
    }
}
