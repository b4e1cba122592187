//! The typed topology, which the DSL and declarative apps compile to and tasks execute.
//!
//! A topology is a graph of sources, processors and sinks. Its connected components are
//! *subtopologies*, which communicate only through repartition topics and so scale independently. A
//! *task* is one subtopology for one partition number.
//!
//! Names identify state. A store's name determines its changelog topic and files, and a grouping's
//! name its repartition topic. Both are explicit rather than generated, so unrelated edits do not
//! move state.

mod ancestors;
mod batched;
mod builder;
mod cached;
mod describe;
mod details;
mod exact_numbers;
mod global;
mod initial_load;
mod internal;
mod key_groups;
mod logic;
mod lookups;
mod node;
mod operations;
mod ordering;
mod projection;
mod provenance;
pub(crate) mod queryable;
mod reroute;
mod schemas;
mod settings;
mod split;
mod window_timing;

pub use crate::processor::Supplier;
pub use crate::store::{StoreDefinition, StoreKind, StoreSpec};
pub(crate) use ancestors::{Windowing, partition_without_key};
pub use builder::{GraphBuilder, TopologyError, check_name};
pub use details::TimestampExtractor;
pub(crate) use details::{ChoosePartitions, CustomPartitioner, NodeDetails, Partitioner};
pub(crate) use global::GlobalRows;
pub use initial_load::InitialLoad;
pub use internal::{InternalTopic, InternalTopicKind};
pub use key_groups::UnknownInput;
pub(crate) use key_groups::{KeyGroup, KeyedInput};
pub(crate) use logic::{Derivation, Hashes, StoreLogic};
pub use node::{Node, NodeId, NodeKind, Sink, Source, Topic};
pub(crate) use projection::ValueUse;
pub(crate) use provenance::{AppProvenance, Provenance};
pub(crate) use queryable::Queryable;
pub(crate) use reroute::OrderDependence;
pub(crate) use schemas::RegistryFormats;
pub(crate) use settings::TRANSACTIONAL_COMMIT_INTERVAL_MS;
pub use settings::{ErrorHandler, ErrorHandlers, GroupProtocol, Guarantee};
pub(crate) use window_timing::{Emission, WindowTiming};

use protocol::Str;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Appended to the application id to form the name of the default dead-letter topic.
pub(crate) const DEAD_LETTER_SUFFIX: &str = "-dead-letters";
/// Matches Kafka's `max.request.size`.
pub(crate) const DEFAULT_MAX_RECORD_BYTES: usize = 1024 * 1024;
/// Allowed range of the row size limit. A producer's buffer must hold several rows.
pub(crate) const MAX_RECORD_BYTES: std::ops::RangeInclusive<usize> = 1024..=8 * 1024 * 1024;

/// A checked topology, ready to run.
///
/// [`TestDriver`](crate::TestDriver) has an example that builds and tests one. The
/// [crate's documentation](crate) runs it against a cluster.
#[derive(Clone, Debug)]
pub struct Topology {
    pub(crate) nodes: Vec<Node>,
    /// One per node.
    details: Vec<NodeDetails>,
    pub(crate) stores: Vec<StoreSpec>,
    /// One per store.
    definitions: Vec<StoreDefinition>,
    /// By store name. `None` for a topology that is written in Rust, whose logic is opaque.
    pub(crate) store_logic: Option<BTreeMap<String, StoreLogic>>,
    pub(crate) provenance: AppProvenance,
    pub(crate) subtopologies: Vec<Subtopology>,
    /// The repartition topics that can be read in event-time order.
    links: Vec<ordering::Link>,
    late_records: Option<Str>,
    initial_loads: initial_load::InitialLoads,
    pub(crate) logs_record_data: bool,
    /// Findings of the check that do not stop the app. A worker logs them at startup.
    pub(crate) warnings: Vec<String>,
    /// The dead-letter topic (`errors.dead.letter.queue.topic.name`).
    pub(crate) dead_letters: Option<Str>,
    /// Maximum size of a store row, including key and value.
    pub(crate) max_record_bytes: usize,
    settings: settings::Settings,
    engine: Option<std::sync::Arc<dyn crate::StateEngine>>,
    pub(crate) globals: global::Globals,
    pub(crate) lookups: lookups::Lookups,
    pub(crate) queryable: BTreeMap<Str, Queryable>,
    /// Set if batch processors execute the nodes.
    pub(crate) batch_graph: Option<std::sync::Arc<crate::batch::BatchGraph>>,
}

/// A connected part of the topology.
#[derive(Debug, Clone, Default)]
pub struct Subtopology {
    pub nodes: Vec<NodeId>,
    /// Topics it reads, in the order of their sources.
    pub sources: Vec<Topic>,
    /// Topics it writes.
    pub sinks: Vec<Topic>,
    /// Indexes into the topology's stores.
    pub stores: Vec<usize>,
}

/// One subtopology for one partition, written `0_3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TaskId {
    pub subtopology: usize,
    pub partition: i32,
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}", self.subtopology, self.partition)
    }
}

impl Topology {
    pub fn subtopologies(&self) -> &[Subtopology] {
        &self.subtopologies
    }

    /// Returns whether workers of release 0.1 can share the app with newer ones. They neither
    /// follow watermarks nor update the stores that joins keep for windowed tables.
    pub fn supports_rolling_upgrade(&self) -> bool {
        !self.has_watermarks() && !self.details.iter().any(|node| node.has_added_store)
    }

    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    pub fn stores(&self) -> &[StoreSpec] {
        &self.stores
    }

    /// The stores with their kinds and formats, in the order of [`Topology::stores`].
    pub fn store_definitions(&self) -> &[StoreDefinition] {
        &self.definitions
    }

    pub(crate) fn definitions_of(&self, part: &Subtopology) -> Vec<StoreDefinition> {
        part.stores.iter().filter_map(|store| self.definitions.get(*store)).cloned().collect()
    }

    /// Returns the external input topics, which must exist before the app can run.
    pub fn source_topics(&self) -> BTreeSet<Str> {
        let mut topics = self.topics(|s| &s.sources);
        topics.extend(self.globals.tables.iter().map(|table| table.topic.clone()));
        topics
    }

    /// Returns the external output topics.
    pub fn sink_topics(&self) -> BTreeSet<Str> {
        self.topics(|s| &s.sinks)
    }

    fn topics(&self, select: impl Fn(&Subtopology) -> &Vec<Topic>) -> BTreeSet<Str> {
        self.subtopologies
            .iter()
            .flat_map(|s| select(s).iter())
            .filter_map(|topic| match topic {
                Topic::External(name) => Some(name.clone()),
                Topic::Repartition(_) => None,
            })
            .collect()
    }

    /// The topic for records that cannot be processed; without one it is
    /// `<application id>-dead-letters`.
    pub fn dead_letter_topic(&self) -> Option<&Str> {
        self.dead_letters.as_ref()
    }

    /// Sends records that cannot be processed to `topic`, as they were read.
    #[must_use]
    pub fn with_dead_letter_topic(mut self, topic: &str) -> Topology {
        self.dead_letters = Some(Str::copy(topic));
        self
    }

    /// Returns the topic for late records, if any.
    pub fn late_record_topic(&self) -> Option<&Str> {
        self.late_records.as_ref()
    }

    /// Writes records that arrive after their window has closed to `topic`, as their task read
    /// them. By default, they are only counted.
    #[must_use]
    pub fn with_late_record_topic(mut self, topic: &str) -> Topology {
        self.late_records = Some(Str::copy(topic));
        self
    }

    /// Includes the cause of a failed record in the worker's log and in [`crate::WorkerStatus`]. It
    /// can quote the record, so by default only dead letters have it.
    #[must_use]
    pub fn with_record_data_in_logs(mut self) -> Topology {
        self.logs_record_data = true;
        self.globals.tables.iter_mut().for_each(|table| table.logs_record_data = true);
        self
    }

    /// Sets the maximum size of a store row, including key and value (`max.request.size`), up to 8
    /// MiB. A record that would exceed it fails.
    #[must_use]
    pub fn with_max_record_bytes(mut self, bytes: usize) -> Topology {
        self.max_record_bytes = bytes.min(*MAX_RECORD_BYTES.end());
        self
    }

    /// Every topic that tasks read, by its full name.
    pub fn input_topics(&self, application_id: &str) -> BTreeSet<Str> {
        self.subtopologies
            .iter()
            .flat_map(|s| s.sources.iter().map(|topic| topic.full_name(application_id)))
            .collect()
    }

    pub(crate) fn details(&self, id: NodeId) -> &NodeDetails {
        &self.details[id.0]
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0]
    }
}
