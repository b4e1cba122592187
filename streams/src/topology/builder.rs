//! Builds a [`Topology`] node by node: the layer below both the DSL and the declared app.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use protocol::Str;

use super::split::split;
use super::{
    ChoosePartitions, CustomPartitioner, DEFAULT_MAX_RECORD_BYTES, Node, NodeDetails, NodeId,
    NodeKind, Partitioner, Sink, Source, Subtopology, TimestampExtractor, Topic, Topology,
    Windowing,
};
use crate::processor::{self, Supplier, TableView, ValueFn};
use crate::store::{StoreDefinition, StoreKind, StoreSpec};
use crate::{Format, Serde, Type};

/// Maximum nodes per topology, since records traverse it recursively.
const MAX_NODES: usize = 500;
/// Maximum step name length. It becomes part of a topic name, which is limited to 249 characters.
const MAX_NAME_CHARS: usize = 100;

/// An invalid topology.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum TopologyError {
    #[error("the name `{0}` is used twice: a name identifies a step and its state, choose another")]
    DuplicateName(String),
    #[error(
        "`{0}` cannot be a name: use 1 to {MAX_NAME_CHARS} of the characters a-z, A-Z, 0-9, '.', '_' and '-'"
    )]
    BadName(String),
    #[error("there is no store `{0}`: add it before the step that uses it")]
    UnknownStore(String),
    #[error("the topology has no source: begin with a stream or a table")]
    NoSource,
    #[error(
        "topic `{0}` is read by two sources with different types: read it once and share the stream"
    )]
    SourceTwice(String),
    #[error("the topology has more than {MAX_NODES} steps")]
    TooManyNodes,
}

/// Checks that `name` can be part of a topic name.
pub fn check_name(name: &str) -> Result<(), TopologyError> {
    let is_valid = !name.is_empty()
        && name.len() <= MAX_NAME_CHARS
        && name != "."
        && name != ".."
        && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'));
    if is_valid { Ok(()) } else { Err(TopologyError::BadName(name.to_owned())) }
}

/// A topology under construction.
#[derive(Debug, Default)]
pub struct GraphBuilder {
    pub(super) nodes: Vec<Node>,
    pub(super) details: Vec<NodeDetails>,
    names: HashSet<String>,
    pub(super) stores: Vec<StoreDefinition>,
    /// The nodes of [`GraphBuilder::keyed`].
    pub(super) key_filters: Vec<NodeId>,
    stores_by_name: BTreeMap<Str, usize>,
    pub(crate) globals: super::global::Globals,
    pub(crate) lookups: super::lookups::Lookups,
    /// Whether [`MAX_NODES`] is lifted. Records do not traverse the nodes of a batch graph, and its
    /// planner has a limit.
    pub(super) is_batch_graph: bool,
    /// The first error, deferred to [`GraphBuilder::build`] so that DSL calls can be chained.
    error: Option<TopologyError>,
}

impl GraphBuilder {
    pub fn new() -> GraphBuilder {
        GraphBuilder::default()
    }

    fn fail(&mut self, error: TopologyError) {
        self.error.get_or_insert(error);
    }

    pub(super) fn take_error(&mut self) -> Result<(), TopologyError> {
        self.error.take().map_or(Ok(()), Err)
    }

    /// Generates a name for an unnamed stateless step.
    pub fn generated_name(&self, operation: &str) -> String {
        format!("{operation}-{:010}", self.nodes.len())
    }

    fn add(&mut self, node: Node, formats: (Format, Format), parents: &[NodeId]) -> NodeId {
        if !self.names.insert(node.name.clone()) {
            self.fail(TopologyError::DuplicateName(node.name.clone()));
        }
        if !self.is_batch_graph && self.nodes.len() >= MAX_NODES {
            self.fail(TopologyError::TooManyNodes);
            return NodeId(0);
        }
        let id = NodeId(self.nodes.len());
        self.nodes.push(node);
        let windowing = Windowing::merge(parents.iter().map(|parent| self.windowing(*parent)));
        self.details.push(NodeDetails { windowing, ..NodeDetails::new(formats) });
        for parent in parents {
            self.nodes[parent.0].children.push(id);
        }
        id
    }

    pub fn types_of(&self, node: NodeId) -> (Type, Type) {
        let node = &self.nodes[node.0];
        (node.key.clone(), node.value.clone())
    }

    /// The windows of the nearest aggregation that the records of `node` come from.
    pub(crate) fn windowing(&self, node: NodeId) -> Option<Windowing> {
        self.details.get(node.0)?.windowing
    }

    pub(crate) fn set_windowing(&mut self, node: NodeId, windowing: Option<Windowing>) {
        if let Some(details) = self.details.get_mut(node.0) {
            details.windowing = windowing;
        }
    }

    pub fn source(&mut self, name: &str, source: Source) -> NodeId {
        self.source_with(
            name,
            source.topic,
            (source.key.into(), source.value.into()),
            source.changes,
        )
    }

    /// [`GraphBuilder::source`] with any formats. `changes` is as in [`Source`].
    pub fn source_with(
        &mut self,
        name: &str,
        topic: Topic,
        formats: (Format, Format),
        changes: bool,
    ) -> NodeId {
        let source = Source { topic, key: formats.0.serde(), value: formats.1.serde(), changes };
        self.add_topic_node(name, NodeKind::Source(source), formats, &[])
    }

    pub fn set_timestamp_extractor(&mut self, source: NodeId, extractor: TimestampExtractor) {
        if let Some(details) = self.details.get_mut(source.0) {
            details.timestamp = Some(extractor);
        }
    }

    pub(crate) fn set_partitioner(&mut self, topic: &Topic, partitioner: Partitioner) {
        for (node, details) in self.nodes.iter().zip(&mut self.details) {
            if matches!(&node.kind, NodeKind::Sink(sink) if sink.topic == *topic) {
                details.partitioner = Some(partitioner);
            }
        }
    }

    /// Sets a custom partitioner on the most recently added sink.
    pub(crate) fn partition_last_sink(&mut self, choose: Arc<ChoosePartitions>) {
        let sink = self.nodes.iter().rposition(|node| matches!(node.kind, NodeKind::Sink(_)));
        if let Some(details) = sink.and_then(|sink| self.details.get_mut(sink)) {
            details.custom_partitioner = Some(CustomPartitioner { choose, partitions: 1 });
        }
    }

    pub(crate) fn view_of(&self, table: NodeId) -> Option<TableView> {
        self.details.get(table.0)?.view.clone()
    }

    /// Marks `table` as materialized in the store `name`.
    pub(crate) fn set_stored_view(&mut self, table: NodeId, name: &str) {
        if let Some(store) = self.stores.iter().find(|store| store.name.as_str() == name) {
            let view = TableView::stored(store);
            if let Some(details) = self.details.get_mut(table.0) {
                details.stores_rows = view.history_ms().is_none();
                details.view = Some(view);
            }
        }
    }

    /// Sets a table's view. A joined table without one gets an additional store.
    pub(crate) fn set_view(&mut self, table: NodeId, view: TableView) {
        if let Some(details) = self.details.get_mut(table.0) {
            details.view = Some(view);
        }
    }

    pub fn sink(&mut self, name: &str, parent: NodeId, sink: Sink) -> NodeId {
        self.sink_with(name, parent, sink.topic, (sink.key.into(), sink.value.into()), sink.changes)
    }

    /// [`GraphBuilder::sink`] with any formats.
    pub fn sink_with(
        &mut self,
        name: &str,
        parent: NodeId,
        topic: Topic,
        formats: (Format, Format),
        changes: bool,
    ) -> NodeId {
        let sink = Sink { topic, key: formats.0.serde(), value: formats.1.serde(), changes };
        self.add_topic_node(name, NodeKind::Sink(sink), formats, &[parent])
    }

    pub(super) fn add_topic_node(
        &mut self,
        name: &str,
        kind: NodeKind,
        formats: (Format, Format),
        parents: &[NodeId],
    ) -> NodeId {
        let key = formats.0.type_of();
        let value = formats.1.type_of();
        let children = Vec::new();
        let stores = Vec::new();
        self.add(
            Node { name: name.to_owned(), kind, children, stores, key, value },
            formats,
            parents,
        )
    }

    pub(crate) fn has_store(&self, name: &str) -> bool {
        self.stores.iter().any(|store| store.name == *name)
    }

    /// Adds a global table, and returns its index among them.
    pub(crate) fn add_global_table(&mut self, table: crate::store::GlobalTable) -> usize {
        if let Err(error) = check_name(&table.name) {
            self.fail(error);
        }
        if !self.names.insert(table.name.to_string()) {
            self.fail(TopologyError::DuplicateName(table.name.to_string()));
        }
        self.globals.tables.push(table);
        self.globals.tables.len() - 1
    }

    pub fn store(&mut self, store: StoreSpec) -> usize {
        self.add_store(StoreDefinition::key_value(&store.name, store.key, store.value))
    }

    /// [`GraphBuilder::store`] of any kind and formats.
    pub fn add_store(&mut self, store: StoreDefinition) -> usize {
        if let Err(error) = check_name(&store.name) {
            self.fail(error);
        }
        let index = self.stores.len();
        if self.stores_by_name.insert(store.name.clone(), index).is_some() {
            self.fail(TopologyError::DuplicateName(store.name.to_string()));
        }
        self.stores.push(store);
        index
    }

    /// Adds a processor that forwards records of the given types and uses `stores`, in this order.
    pub fn processor(
        &mut self,
        name: &str,
        parent: NodeId,
        supplier: Supplier,
        stores: &[&str],
        types: (Type, Type),
    ) -> NodeId {
        self.processor_of(name, &[parent], supplier, stores, types)
    }

    /// [`GraphBuilder::processor`] that takes the records of several nodes.
    pub fn processor_of(
        &mut self,
        name: &str,
        parents: &[NodeId],
        supplier: Supplier,
        stores: &[&str],
        (key, value): (Type, Type),
    ) -> NodeId {
        let formats = (Serde::for_type(&key).into(), Serde::for_type(&value).into());
        let mut indexes = Vec::new();
        for store in stores {
            match self.stores_by_name.get(*store) {
                Some(index) => indexes.push(*index),
                None => self.fail(TopologyError::UnknownStore((*store).to_owned())),
            }
        }
        let node = Node {
            name: name.to_owned(),
            kind: NodeKind::Processor(supplier),
            children: Vec::new(),
            stores: indexes,
            key,
            value,
        };
        self.add(node, formats, parents)
    }

    /// Routes the output of `parent` through the topic `<app>-<name>-repartition`. Returns the
    /// reading node, which is in a separate subtopology.
    pub fn repartition(
        &mut self,
        name: &str,
        parent: NodeId,
        (key, value): (Serde, Serde),
        changes: bool,
    ) -> NodeId {
        self.repartition_with(name, parent, (key.into(), value.into()), changes)
    }

    /// [`GraphBuilder::repartition`] with any formats.
    pub fn repartition_with(
        &mut self,
        name: &str,
        parent: NodeId,
        formats: (Format, Format),
        changes: bool,
    ) -> NodeId {
        if let Err(error) = check_name(name) {
            self.fail(error);
        }
        let topic = Topic::Repartition(Str::copy(name));
        self.sink_with(
            &format!("{name}-repartition-sink"),
            parent,
            topic.clone(),
            formats.clone(),
            changes,
        );
        let source =
            self.source_with(&format!("{name}-repartition-source"), topic, formats, changes);
        self.set_windowing(source, self.windowing(parent));
        // Partial aggregates are merged by key.
        if self.details[parent.0].combiner.is_some() {
            self.require_copartitioning(&[source]);
        }
        source
    }

    /// Gives the repartition topic that `source` reads this number of partitions.
    pub(crate) fn set_partitions(&mut self, source: NodeId, partitions: i32) {
        if let Some(details) = self.details.get_mut(source.0) {
            details.partitions = Some(partitions);
        }
    }

    pub fn build(mut self) -> Result<Topology, TopologyError> {
        let mut seen = HashSet::new();
        for node in &self.nodes {
            if let NodeKind::Source(source) = &node.kind
                && !seen.insert(source.topic.clone())
            {
                self.error.get_or_insert(TopologyError::SourceTwice(source.topic.to_string()));
            }
        }
        self.take_error()?;
        if seen.is_empty() {
            return Err(TopologyError::NoSource);
        }
        self.declare_key_filters();
        let subtopologies = split(&self.nodes);
        Ok(self.assemble(subtopologies).with_ordering().with_projection().with_merging())
    }

    /// Returns the topology with default settings, and without optimizations.
    pub(super) fn assemble(self, subtopologies: Vec<Subtopology>) -> Topology {
        Topology {
            initial_loads: self.initial_loads(),
            nodes: self.nodes,
            details: self.details,
            stores: self.stores.iter().map(StoreDefinition::spec).collect(),
            definitions: self.stores,
            store_logic: None,
            provenance: super::AppProvenance::default(),
            subtopologies,
            globals: self.globals,
            lookups: self.lookups,
            queryable: Default::default(),
            dead_letters: None,
            max_record_bytes: DEFAULT_MAX_RECORD_BYTES,
            settings: super::settings::Settings::default(),
            engine: None,
            links: Vec::new(),
            late_records: None,
            logs_record_data: false,
            warnings: Vec::new(),
            batch_graph: None,
        }
    }

    /// Materializes the output of `parent` as a table in `store`. The node has the store's name.
    pub(crate) fn materialize_in(&mut self, store: StoreDefinition, parent: NodeId) -> NodeId {
        let supplier = match store.kind {
            StoreKind::Versioned { .. } => processor::versioned_table_store(),
            _ => processor::table_store(),
        };
        let name = store.name.clone();
        let types = self.types_of(parent);
        self.add_store(store);
        let node = self.processor(&name, parent, supplier, &[&name], types);
        self.set_stored_view(node, &name);
        self.details[node.0].is_upsert = true;
        self.set_timing(node, self.timing(&[parent]));
        node
    }

    /// Defines the view of `node` as `f` applied to each row of `parent`.
    pub(crate) fn derive_view(&mut self, node: NodeId, parent: NodeId, f: ValueFn) {
        if let Some(view) = self.view_of(parent) {
            self.set_view(node, view.mapped(f));
            self.set_timing(node, self.timing(&[parent]));
        }
    }

    pub(crate) fn is_versioned(&self, table: NodeId) -> bool {
        self.view_of(table).is_some_and(|view| view.history_ms().is_some())
    }
}
