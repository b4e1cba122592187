//! Nodes that forward a table's changes, and how their rows are looked up.

use super::{GraphBuilder, NodeId, StoreDefinition, StoreKind};
use crate::processor::{self, ValueFn};

impl GraphBuilder {
    /// Materializes the output of `parent` as a table in `store`. The node has the store's name.
    pub(crate) fn keep_table_in(&mut self, store: StoreDefinition, parent: NodeId) -> NodeId {
        let supplier = match store.kind {
            StoreKind::Versioned { .. } => processor::versioned_table_store(),
            _ => processor::table_store(),
        };
        let (name, types) = (store.name.clone(), self.types_of(parent));
        self.add_store(store);
        let node = self.processor(&name, parent, supplier, &[&name], types);
        self.set_stored_view(node, &name);
        node
    }

    /// Defines the view of `node` as `f` applied to each row of `parent`.
    pub(crate) fn derive_view(&mut self, node: NodeId, parent: NodeId, f: ValueFn) {
        if let Some(view) = self.view_of(parent) {
            self.set_view(node, view.mapped(f));
        }
    }

    pub(crate) fn is_versioned(&self, table: NodeId) -> bool {
        self.view_of(table).is_some_and(|view| view.history_ms().is_some())
    }
}
