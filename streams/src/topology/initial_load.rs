//! Finds the sources whose first records load a table before any event looks it up.
//!
//! `task::initial_load` applies the result.

use super::{GraphBuilder, Node, NodeId, StoreKind, Subtopology, Topic, Topology};
use protocol::Str;
use std::collections::{BTreeMap, BTreeSet};

const DEFAULT_TIMEOUT_MS: i64 = 5_000;

/// The records of a topic that a stream-table join applies before its first event, regardless of
/// their timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum InitialLoad {
    /// A database snapshot or another bulk load. It ends at the first update, deletion or pause.
    #[default]
    Detect,
    /// All records that exist when the join starts, including updates.
    All,
    /// No records, as in Kafka Streams.
    None,
}

/// A source of a task that feeds a table, in which the events of other sources look rows up.
#[derive(Clone, Debug)]
pub(crate) struct TableSource {
    pub node: NodeId,
    /// The sources of those events.
    pub readers: Vec<NodeId>,
    /// The stores that keep the source's records by key, as indexes into the topology's.
    pub stores: Vec<usize>,
    /// Whether the app takes the timestamps from the records' contents.
    pub has_event_time: bool,
    /// The external topics that the records come from.
    origins: BTreeSet<Str>,
    /// Whether applying a new key early can do no more than turn a miss into a match.
    is_detectable: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct InitialLoads {
    sources: Vec<TableSource>,
    /// By external topic.
    modes: BTreeMap<Str, InitialLoad>,
    timeout_ms: Option<i64>,
}

/// Returns `node` and the nodes that its records reach without a repartition topic.
pub(super) fn descendants_in_task(nodes: &[Node], node: NodeId) -> BTreeSet<NodeId> {
    let mut found = BTreeSet::from([node]);
    for (index, later) in nodes.iter().enumerate().skip(node.0) {
        if found.contains(&NodeId(index)) {
            found.extend(&later.children);
        }
    }
    found
}

impl GraphBuilder {
    pub(super) fn initial_loads(&self) -> InitialLoads {
        let sources: BTreeSet<_> =
            self.details.iter().flat_map(|node| &node.table_sources).collect();
        let sources = sources.into_iter().filter_map(|source| self.table_source(*source));
        InitialLoads { sources: sources.collect(), ..InitialLoads::default() }
    }

    fn table_source(&self, source: NodeId) -> Option<TableSource> {
        let nodes = (0..self.nodes.len()).map(NodeId);
        let readers: Vec<_> =
            nodes.filter(|id| self.details[id.0].table_sources.contains(&source)).collect();
        let upstream = self.ancestors(source);
        // A topic that has both rows and events already defines their order.
        if readers.iter().any(|reader| !self.ancestors(*reader).is_disjoint(&upstream)) {
            return None;
        }
        let downstream = descendants_in_task(&self.nodes, source);
        let tables = downstream.iter().filter(|id| self.details[id.0].is_upsert);
        let stores: Vec<_> = tables.flat_map(|id| &self.nodes[id.0].stores).copied().collect();
        let copies_rows =
            |id: &NodeId| self.details[id.0].is_upsert || self.nodes[id.0].stores.is_empty();
        let is_detectable = !stores.is_empty()
            && self.details[source.0].table_sources.is_empty()
            && upstream.iter().all(copies_rows)
            && !downstream.iter().any(|id| self.depends_on_input_order(*id));
        let origins = upstream.iter().filter_map(|id| match self.nodes[id.0].source_topic()? {
            Topic::External(name) => Some(name.clone()),
            Topic::Repartition(_) => None,
        });
        Some(TableSource {
            node: source,
            readers,
            stores,
            has_event_time: upstream
                .union(&downstream)
                .any(|id| self.details[id.0].timestamp.is_some()),
            origins: origins.collect(),
            is_detectable,
        })
    }

    /// Returns whether `node` merges streams, aggregates or has windows.
    fn depends_on_input_order(&self, node: NodeId) -> bool {
        let parents = self.nodes.iter().filter(|parent| parent.children.contains(&node));
        let has_windows = |store: &usize| {
            matches!(self.stores[*store].kind, StoreKind::Window { .. } | StoreKind::Session { .. })
        };
        let details = &self.details[node.0];
        (parents.count() > 1 && details.view.is_none() && details.join.is_none())
            || (details.stores_rows && !details.is_upsert)
            || self.nodes[node.0].stores.iter().any(has_windows)
    }
}

impl Topology {
    /// Selects the records of `topic` that a stream-table join applies before its first event. The
    /// test driver ignores this, because it processes records in the order given.
    #[must_use]
    pub fn with_initial_load(mut self, topic: &str, load: InitialLoad) -> Topology {
        self.initial_loads.modes.insert(Str::copy(topic), load);
        self
    }

    /// Sets how long a join waits for an initial load to start or continue. A longer pause between
    /// two rows ends the load. The default is 5 seconds.
    #[must_use]
    pub fn with_initial_load_timeout_ms(mut self, timeout_ms: i64) -> Topology {
        self.initial_loads.timeout_ms = Some(timeout_ms.max(0));
        self
    }

    pub(crate) fn initial_load_timeout_ms(&self) -> i64 {
        self.initial_loads.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS)
    }

    /// Returns the mode of an external topic.
    pub(crate) fn initial_load(&self, topic: &Str) -> InitialLoad {
        if self.max_task_idle_ms() < 0 {
            return InitialLoad::None;
        }
        self.initial_loads.modes.get(topic).copied().unwrap_or_default()
    }

    /// Returns the sources of `part` that can have an initial load.
    pub(crate) fn table_sources(&self, part: &Subtopology) -> Vec<(&TableSource, InitialLoad)> {
        let mode = |source: &TableSource| {
            let modes = || source.origins.iter().map(|topic| self.initial_load(topic));
            if modes().all(|mode| mode == InitialLoad::All) {
                return Some(InitialLoad::All);
            }
            (source.is_detectable && modes().all(|mode| mode != InitialLoad::None))
                .then_some(InitialLoad::Detect)
        };
        let sources = self.initial_loads.sources.iter();
        let sources = sources.filter(|source| part.nodes.contains(&source.node));
        sources.filter_map(|source| Some((source, mode(source)?))).collect()
    }
}
