//! The stores and node of a windowed aggregation.

use super::processor::WindowAggregate;
use super::{EmitStrategy, Windows};
use crate::app::{Flow, Shape};
use crate::operators::time_queue::TimeQueue;
use crate::operators::{Aggregation, Groups};
use crate::topology::{GraphBuilder, NodeId, StoreDefinition, StoreKind, Supplier, Windowing};
use crate::{Format, Serde, Type, Window};
use std::sync::Arc;

#[derive(Clone, Copy, Debug)]
pub(crate) struct WindowedGroups {
    pub windows: Windows,
    pub emit: EmitStrategy,
}

impl Windows {
    pub(super) fn windowing(self) -> Windowing {
        let (size_ms, closes_after_ms) = match self {
            Windows::Time(windows) => (Some(windows.size_ms), windows.grace_ms),
            Windows::Sliding(windows) => (Some(windows.size_ms), windows.grace_ms),
            Windows::Session(windows) => (None, windows.gap_ms.saturating_add(windows.grace_ms)),
            Windows::Unlimited(_) => (Some(i64::MAX), 0),
        };
        Windowing { size_ms, closes_after_ms }
    }
}

impl WindowedGroups {
    pub(crate) fn new(windows: impl Into<Windows>) -> WindowedGroups {
        WindowedGroups { windows: windows.into(), emit: EmitStrategy::default() }
    }

    /// Uses Kafka's default retention. This affects results, as late records do not merge with
    /// expired windows.
    pub(crate) fn store_kind(self) -> StoreKind {
        let Windowing { size_ms, closes_after_ms } = self.windows.windowing();
        let Some(size_ms) = size_ms else {
            return StoreKind::Session { retention_ms: closes_after_ms };
        };
        let further_ms = match (self.windows, self.emit) {
            // A new sliding window is derived from the previous one.
            (Windows::Sliding(_), EmitStrategy::OnWindowUpdate) => size_ms,
            // Kafka's store for final results retains one millisecond more.
            (Windows::Sliding(_), EmitStrategy::OnWindowClose) => size_ms.saturating_add(1),
            _ => 0,
        };
        let retention_ms = size_ms.saturating_add(closes_after_ms).saturating_add(further_ms);
        StoreKind::Window { size_ms, retention_ms, duplicates: false }
    }

    /// Aggregates the records of `parent` into the store `name`, whose keys have the format `key`.
    pub(crate) fn node(
        self,
        graph: &mut GraphBuilder,
        (name, key): (&str, Format),
        parent: NodeId,
        of: Aggregation,
    ) -> NodeId {
        graph.add_store(StoreDefinition::new(
            name,
            self.store_kind(),
            key,
            Serde::for_type(&of.ty),
        ));
        if self.emit == EmitStrategy::OnWindowUpdate {
            return self.processor(graph, name, parent, &[name], of);
        }
        let queue = TimeQueue::add_store(graph, name);
        self.processor(graph, name, parent, &[name, &queue], of)
    }

    pub(crate) fn processor(
        self,
        graph: &mut GraphBuilder,
        name: &str,
        parent: NodeId,
        stores: &[&str],
        of: Aggregation,
    ) -> NodeId {
        let types = (Window::key_type(), of.ty.clone());
        let supplier: Supplier = Arc::new(move || Box::new(WindowAggregate::new(self, of.clone())));
        let node = graph.processor(name, parent, supplier, stores, types);
        graph.set_windowing(node, Some(self.windows.windowing()));
        graph.set_stored_view(node, name);
        node
    }

    /// Returns the table that `node` produces from `flow`.
    pub(crate) fn table(node: NodeId, flow: Flow, value: Type) -> Flow {
        let table = Flow::new(node, Shape::Table, (Window::key_type(), value));
        Flow { key_in_window: Some(flow.key), ..table }
    }
}

impl Groups for WindowedGroups {
    fn describe(&self) -> &'static str {
        "a stream grouped in windows"
    }

    fn merges(&self) -> bool {
        matches!(self.windows, Windows::Session(_))
    }

    fn windowed(&self) -> Option<WindowedGroups> {
        Some(*self)
    }

    fn aggregate(&self, graph: &mut GraphBuilder, name: &str, flow: Flow, of: Aggregation) -> Flow {
        let (key, value) = (Serde::for_type(&flow.key).into(), of.ty.clone());
        let node = self.node(graph, (name, key), flow.node, of);
        WindowedGroups::table(node, flow, value)
    }
}
