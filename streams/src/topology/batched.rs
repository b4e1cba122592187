//! Builds the topology of a [`BatchGraph`], including the data for its manifest.
//!
//! Each step becomes the node with the same index. Tasks use these nodes only for their names,
//! topics and counters.

use super::split::group;
use super::{
    AppProvenance, Derivation, GraphBuilder, NodeId, NodeKind, Provenance, Sink, StoreDefinition,
    StoreLogic, Subtopology, Topic, Topology, TopologyError, check_name,
};
use crate::batch::{BatchGraph, Step, StepKind};
use crate::processor::pass_through;
use crate::store::CACHE_BYTES;
use crate::{Format, Serde, Type};
use protocol::Str;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The steps from which a step's records derive, including itself.
#[derive(Clone, Debug, Default)]
struct Lineage {
    topics: BTreeSet<String>,
    /// Those of `topics` whose superseded records matter.
    history: BTreeSet<String>,
    exchanges: BTreeSet<String>,
    /// The fingerprint of each store, by name. Excludes the step's own.
    stores: BTreeMap<String, u64>,
    /// Identifies the topics and exchanges that decide which task has a record.
    placement: BTreeSet<u64>,
}

impl Lineage {
    /// Returns the lineage of each step.
    fn of_steps(graph: &BatchGraph) -> Vec<Lineage> {
        let mut all: Vec<Lineage> = Vec::new();
        for step in &graph.steps {
            let mut lineage = Lineage::default();
            for input in &step.inputs {
                let Some(upstream) = all.get(input.0).cloned() else { continue };
                lineage.topics.extend(upstream.topics);
                lineage.history.extend(upstream.history);
                lineage.exchanges.extend(upstream.exchanges);
                lineage.stores.extend(upstream.stores);
                lineage.placement.extend(upstream.placement);
                let stores = graph.steps[input.0].stores.iter().map(|id| &graph.stores[id.0]);
                lineage.stores.extend(stores.map(|store| (store.name.clone(), store.fingerprint)));
            }
            match &step.kind {
                StepKind::Source { topic, needs_history, .. } => {
                    lineage.topics.insert(topic.name.clone());
                    lineage.history.extend(needs_history.then(|| topic.name.clone()));
                    lineage.placement = [xxh3_64(topic.name.as_bytes())].into();
                }
                StepKind::Receiver(exchange) => {
                    lineage.exchanges.insert(exchange.name.clone());
                    lineage.placement = [exchange.fingerprint].into();
                }
                StepKind::Operator | StepKind::Sender(_) | StepKind::Sink { .. } => {}
            }
            all.push(lineage);
        }
        all
    }

    /// Extends a store's fingerprint, because its rows are valid only in the tasks that wrote them.
    fn place(&self, fingerprint: u64) -> u64 {
        self.placement.iter().copied().fold(fingerprint, combine)
    }

    /// Adds the computation with this fingerprint to `provenance`.
    fn add_to(&self, provenance: &mut Provenance, fingerprint: u64, is_table: bool) {
        provenance.hash = combine(provenance.hash, fingerprint);
        provenance.inputs.extend(self.topics.iter().cloned());
        provenance.repartitions.extend(self.exchanges.iter().cloned());
        provenance.is_table |= is_table;
        provenance.is_deferred |= !self.stores.is_empty() || !self.exchanges.is_empty();
        if is_table {
            provenance.history.extend(self.history.iter().cloned());
        }
    }

    /// Any store may receive retractions, so it must have the same history as those upstream.
    fn logic(&self, fingerprint: u64) -> StoreLogic {
        let upstream = Derivation { hash: fingerprint, steps: self.stores.clone() };
        StoreLogic {
            upstream: (!self.stores.is_empty()).then_some(upstream),
            subtracts: true,
            ..StoreLogic::default()
        }
    }
}

fn combine(hash: u64, other: u64) -> u64 {
    xxh3_64_with_seed(&other.to_be_bytes(), hash)
}

impl GraphBuilder {
    fn add_step(&mut self, step: &Step) -> Result<(), TopologyError> {
        let bytes = || (Format::from(Serde::Bytes), Format::from(Serde::Bytes));
        let name = &step.name;
        let node = match &step.kind {
            StepKind::Source { topic, .. } => {
                let read = Topic::External(Str::copy(&topic.name));
                self.source_with(name, read, topic.formats.clone(), false)
            }
            StepKind::Receiver(exchange) => {
                check_name(&exchange.name)?;
                let topic = Topic::Repartition(Str::copy(&exchange.name));
                let node = self.source_with(name, topic, bytes(), false);
                self.details[node.0].fingerprint = Some(exchange.fingerprint);
                self.details[node.0].partitions = exchange.has_one_partition.then_some(1);
                node
            }
            StepKind::Operator => {
                let parents: Vec<_> = step.inputs.iter().map(|input| NodeId(input.0)).collect();
                self.processor_of(name, &parents, pass_through(), &[], (Type::Dyn, Type::Dyn))
            }
            StepKind::Sender(exchange) => {
                self.add_writer(step, Topic::Repartition(Str::copy(exchange)), bytes())
            }
            StepKind::Sink { topic, .. } => {
                let written = Topic::External(Str::copy(&topic.name));
                self.add_writer(step, written, topic.formats.clone())
            }
        };
        self.nodes[node.0].stores = step.stores.iter().map(|store| store.0).collect();
        self.take_error()
    }

    fn add_writer(&mut self, step: &Step, topic: Topic, formats: (Format, Format)) -> NodeId {
        let key = formats.0.serde();
        let value = formats.1.serde();
        let sink = NodeKind::Sink(Sink { topic, key, value, changes: false });
        let parents: Vec<_> = step.inputs.iter().map(|input| NodeId(input.0)).collect();
        self.add_topic_node(&step.name, sink, formats, &parents)
    }
}

impl Topology {
    /// Builds the topology in which batch processors execute `graph`.
    pub(crate) fn of_batch_graph(graph: BatchGraph) -> Result<Topology, TopologyError> {
        let mut builder = GraphBuilder::new();
        builder.is_batch_graph = true;
        for store in &graph.stores {
            builder.add_store(StoreDefinition::key_value(&store.name, Serde::Bytes, Serde::Bytes));
        }
        let mut provenance = AppProvenance::default();
        let mut store_logic = BTreeMap::new();
        for (step, lineage) in graph.steps.iter().zip(Lineage::of_steps(&graph)) {
            builder.add_step(step)?;
            provenance.streams.extend(lineage.history.iter().cloned());
            for id in &step.stores {
                let store = &graph.stores[id.0];
                let fingerprint = lineage.place(store.fingerprint);
                builder.stores[id.0].fingerprint = Some(fingerprint);
                store_logic.insert(store.name.clone(), lineage.logic(fingerprint));
                let stored = provenance.stores.entry(store.name.clone()).or_default();
                lineage.add_to(stored, fingerprint, true);
            }
            if let StepKind::Sink { topic, fingerprint, is_table, has_key, key_fingerprint } =
                &step.kind
            {
                let output = provenance.outputs.entry(topic.name.clone()).or_default();
                lineage.add_to(output, *fingerprint, *is_table);
                if *has_key {
                    provenance.view_keys.insert(topic.name.clone(), *key_fingerprint);
                }
            }
        }
        if graph.steps.is_empty() {
            return Err(TopologyError::NoSource);
        }
        let subtopologies = group(&builder.nodes, |node| graph.steps[node].subtopology);
        Ok(Topology {
            store_logic: Some(store_logic),
            provenance,
            batch_graph: Some(Arc::new(graph)),
            ..builder.assemble(subtopologies)
        })
    }

    /// Returns the plan of a SQL app, as `EXPLAIN` shows it.
    #[doc(hidden)]
    pub fn plan(&self) -> Option<&str> {
        self.batch_graph.as_ref().map(|graph| graph.plan.as_str())
    }

    /// Returns the output topics of a declared app in which a record replaces the row with its key.
    #[doc(hidden)]
    pub fn table_topics(&self) -> BTreeSet<Str> {
        let tables = self.provenance.outputs.iter().filter(|(_, output)| output.is_table);
        tables.map(|(topic, _)| Str::copy(topic)).collect()
    }

    /// Returns whether the outputs are views, each of which equals its query over the whole input.
    pub(crate) fn has_views(&self) -> bool {
        self.batch_graph.is_some()
    }

    /// Returns the topics of the views whose records have no key.
    pub(crate) fn keyless_views(&self) -> impl Iterator<Item = &str> {
        let steps = self.batch_graph.iter().flat_map(|graph| &graph.steps);
        steps.filter_map(|step| match &step.kind {
            StepKind::Sink { topic, has_key: false, .. } => Some(topic.name.as_str()),
            _ => None,
        })
    }

    /// Returns whether `topic` is an exchange of a batch graph.
    pub(crate) fn is_exchange(&self, topic: &Str, app: &str) -> bool {
        let mut sources = self.subtopologies.iter().flat_map(|part| &part.sources);
        self.batch_graph.is_some()
            && sources.any(|source| source.is_repartition() && source.full_name(app) == *topic)
    }

    /// Returns whether a record that `topic` rejects must stop the app. A record of an exchange has
    /// many rows, and without one of an updating output, the key's previous row would stay.
    pub(crate) fn needs_every_record(&self, topic: &Str, app: &str) -> bool {
        self.is_exchange(topic, app)
            || (self.batch_graph.is_some() && self.table_topics().contains(topic))
    }

    /// Returns whether the sources of `part` need the same number of partitions.
    pub(crate) fn is_copartitioned(&self, part: &Subtopology) -> bool {
        !part.stores.is_empty() || (self.batch_graph.is_some() && part.sources.len() > 1)
    }

    /// Returns the memory that the batch processors of a worker share for their state.
    pub(crate) fn batch_cache_bytes(&self) -> usize {
        // They keep decoded rows, which are larger than those in the row cache.
        let default = || usize::try_from(*CACHE_BYTES * 2).unwrap_or(usize::MAX);
        self.settings.cache_max_bytes.unwrap_or_else(default)
    }
}
