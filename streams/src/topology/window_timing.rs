//! The steps that determine when a windowed table forwards its rows.

use super::{GraphBuilder, NodeId, NodeKind, Windowing};
use crate::processor::TableView;
use crate::store::StoreKind;
use crate::{Format, Processor};
use std::collections::BTreeSet;
use std::sync::Arc;

const MIN_DEFAULT_GRACE_MS: i64 = 60_000;

/// The updates that a table forwards, from the most to the fewest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Emission {
    Immediate,
    Delayed,
    Final,
}

/// The origin of a table that derives from windowed aggregations in the same task.
#[derive(Clone, Debug)]
pub(crate) struct WindowTiming {
    /// Format of the key without its window.
    pub key: Format,
    pub emission: Emission,
    /// Once all the steps below are this far past a window's end, its rows no longer change.
    pub final_after_ms: i64,
    /// How far a row's timestamp can precede the end of its window.
    pub span_ms: i64,
    /// The largest grace period that one of `buffered_joins` sets explicitly, or 0.
    pub explicit_grace_ms: i64,
    pub aggregations: BTreeSet<NodeId>,
    pub suppressions: BTreeSet<NodeId>,
    pub buffered_joins: BTreeSet<NodeId>,
}

impl WindowTiming {
    /// Returns the timing of a table that derives from both.
    pub(crate) fn merge(mut self, other: WindowTiming) -> WindowTiming {
        self.span_ms = self.span_ms.max(other.span_ms);
        self.explicit_grace_ms = self.explicit_grace_ms.max(other.explicit_grace_ms);
        self.aggregations.extend(other.aggregations);
        self.suppressions.extend(other.suppressions);
        self.buffered_joins.extend(other.buffered_joins);
        self.delayed(other.emission, other.final_after_ms)
    }

    pub(crate) fn delayed(self, emission: Emission, final_after_ms: i64) -> WindowTiming {
        WindowTiming {
            emission: self.emission.max(emission),
            final_after_ms: self.final_after_ms.max(final_after_ms),
            ..self
        }
    }
}

impl GraphBuilder {
    /// Merges the timing of `tables`. Returns `None` unless all of them have one.
    pub(crate) fn timing(&self, tables: &[NodeId]) -> Option<WindowTiming> {
        let timings = tables.iter().map(|table| self.details.get(table.0)?.timing.clone());
        timings.reduce(|all, next| Some(all?.merge(next?)))?
    }

    pub(crate) fn set_timing(&mut self, table: NodeId, timing: Option<WindowTiming>) {
        self.details[table.0].timing = timing;
    }

    /// Records that `node` aggregates windows into its first store.
    pub(crate) fn start_timing(&mut self, node: NodeId, emission: Emission, span_ms: i64) {
        let final_after_ms = self.windowing(node).map_or(0, Windowing::final_after_ms);
        if emission == Emission::Final {
            self.set_delay(node, span_ms.saturating_add(final_after_ms));
        }
        let timing = self.nodes[node.0].stores.first().map(|store| WindowTiming {
            key: self.stores[*store].key.clone(),
            emission,
            final_after_ms,
            span_ms,
            explicit_grace_ms: 0,
            aggregations: [node].into(),
            suppressions: BTreeSet::new(),
            buffered_joins: BTreeSet::new(),
        });
        self.set_timing(node, timing);
    }

    pub(crate) fn set_delay(&mut self, node: NodeId, delay_ms: i64) {
        self.details[node.0].delay_ms = delay_ms;
    }

    /// See [`super::Topology::supports_rolling_upgrade`].
    pub(crate) fn mark_added_store(&mut self, node: NodeId) {
        self.details[node.0].has_added_store = true;
    }

    fn windowings(&self, timing: &WindowTiming) -> impl Iterator<Item = Windowing> {
        timing.aggregations.iter().filter_map(|node| self.windowing(*node))
    }

    pub(crate) fn has_one_window_size(&self, timing: &WindowTiming) -> bool {
        let size =
            |node: &NodeId| (self.windowing(*node).map(|it| it.size_ms), self.span_ms(*node));
        timing.aggregations.iter().map(size).collect::<BTreeSet<_>>().len() == 1
    }

    /// Unlike [`Windowing::size_ms`], this also covers windows in a time zone.
    fn span_ms(&self, aggregation: NodeId) -> i64 {
        self.details[aggregation.0].timing.as_ref().map_or(0, |timing| timing.span_ms)
    }

    /// Returns how far one aggregation of a buffered join may trail another by default. It covers
    /// any lag at which a lookup would still find the window, and the lag that earlier steps cause.
    pub(crate) fn default_join_grace_ms(&self, timing: &WindowTiming) -> i64 {
        let largest = |measure: fn(&GraphBuilder, NodeId) -> i64| {
            timing.aggregations.iter().map(|node| measure(self, *node)).max().unwrap_or(0)
        };
        let open_ms = self.windowings(timing).map(Windowing::final_after_ms).min().unwrap_or(0);
        let slack_ms = largest(GraphBuilder::retention_after_end_ms).saturating_sub(open_ms);
        slack_ms.max(MIN_DEFAULT_GRACE_MS).saturating_add(largest(GraphBuilder::input_delay_ms))
    }

    /// Returns the aggregations whose records are held by a step that the join does not advance,
    /// unless that step precedes all of them. It releases records on its next input, which can be
    /// any time later, so no grace period covers it.
    pub(crate) fn held_aggregations(&self, timing: &WindowTiming) -> BTreeSet<NodeId> {
        let upstream: Vec<_> = timing.aggregations.iter().map(|id| self.ancestors(*id)).collect();
        let advanced = [&timing.aggregations, &timing.suppressions, &timing.buffered_joins];
        let holds_records = |id: &NodeId| {
            self.details[id.0].delay_ms > 0
                && !advanced.iter().any(|steps| steps.contains(id))
                && !upstream.iter().all(|steps| steps.contains(id))
        };
        let aggregations = timing.aggregations.iter().zip(&upstream);
        aggregations
            .filter(|(_, steps)| steps.iter().any(holds_records))
            .map(|(id, _)| *id)
            .collect()
    }

    fn retention_after_end_ms(&self, aggregation: NodeId) -> i64 {
        match self.nodes[aggregation.0].stores.first().map(|store| &self.stores[*store].kind) {
            Some(StoreKind::Window { retention_ms, .. } | StoreKind::Session { retention_ms }) => {
                retention_ms - self.span_ms(aggregation)
            }
            _ => 0,
        }
    }

    fn input_delay_ms(&self, node: NodeId) -> i64 {
        let upstream = self.ancestors(node).into_iter().filter(|id| *id != node);
        upstream.map(|id| self.details[id.0].delay_ms).fold(0, i64::saturating_add)
    }

    /// Returns whether rows can disappear from `view` without a forwarded deletion.
    pub(crate) fn has_expiring_rows(&self, view: &TableView) -> bool {
        self.stores.iter().any(|store| {
            matches!(store.kind, StoreKind::Window { .. } | StoreKind::Session { .. })
                && view.stores().any(|name| store.name == *name)
        })
    }

    pub(crate) fn name_of(&self, node: NodeId) -> &str {
        &self.nodes[node.0].name
    }

    /// Replaces each processor of `node` with the result of `wrap`.
    pub(crate) fn wrap_processor(
        &mut self,
        node: NodeId,
        wrap: impl Fn(Box<dyn Processor>) -> Box<dyn Processor> + Send + Sync + 'static,
    ) {
        if let NodeKind::Processor(supplier) = &mut self.nodes[node.0].kind {
            let inner = supplier.clone();
            *supplier = Arc::new(move || wrap(inner()));
        }
    }
}
