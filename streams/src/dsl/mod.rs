//! The DSL: `KStream` and `KTable` with Rust types, as in Kafka Streams.
//!
//! ```
//! use streams::StreamsBuilder;
//!
//! let builder = StreamsBuilder::new();
//! builder
//!     .stream::<Option<String>, String>("lines")
//!     .flat_map_values(|line: String| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
//!     .group_by("by-word", |_key: Option<String>, word: String| (word.clone(), word))
//!     .count("counts")
//!     .to_stream()
//!     .to("word-counts");
//! let topology = builder.build()?;
//! # Ok::<(), streams::topology::TopologyError>(())
//! ```
//!
//! Steps that keep state or repartition must be named; a name must not change while the state is to be kept. Closures
//! must depend on their arguments alone: after a crash the same input is processed again, and what was counted before
//! is recognised because it is made in the same way.

mod datum;
mod grouped;
mod stream;
mod table;
mod timestamps;

pub use datum::{Datum, DatumError};
pub use grouped::{KGroupedStream, KGroupedTable};
pub use stream::KStream;
pub use table::KTable;

use crate::processor::ProcessError;
use crate::topology::{
    GraphBuilder, StoreDefinition, StoreSpec, TimestampExtractor, Topology, TopologyError,
};
use crate::{Format, Serde};
use parking_lot::Mutex;
use protocol::Str;
use std::sync::Arc;

pub(crate) type Graph = Arc<Mutex<GraphBuilder>>;

impl From<DatumError> for ProcessError {
    fn from(error: DatumError) -> ProcessError {
        ProcessError::Record(error.to_string())
    }
}

/// Begins a topology.
#[derive(Debug, Default)]
pub struct StreamsBuilder {
    pub(crate) graph: Graph,
}

impl StreamsBuilder {
    pub fn new() -> StreamsBuilder {
        StreamsBuilder::default()
    }

    /// The records of `topic` as events, with the serdes of `K` and `V`.
    pub fn stream<K: Datum, V: Datum>(&self, topic: &str) -> KStream<K, V> {
        self.stream_with(topic, K::format(), V::format())
    }

    /// [`StreamsBuilder::stream`] of a topic in these formats.
    pub fn stream_with<K: Datum, V: Datum>(
        &self,
        topic: &str,
        key: Format,
        value: Format,
    ) -> KStream<K, V> {
        let mut graph = self.graph.lock();
        let name = graph.generated_name("source");
        let key_changed = !key.keeps_partitions();
        let node = graph.read_stream(&name, topic, key, value);
        KStream::at(&self.graph, node, key_changed)
    }

    /// The records of `topic` as rows, kept in the store `name`; a null value deletes the row.
    pub fn table<K: Datum, V: Datum>(&self, topic: &str, name: &str) -> KTable<K, V> {
        self.table_with(topic, name, K::format(), V::format())
    }

    /// [`StreamsBuilder::table`] of a topic in these formats, which its store has too, unless they use a registry.
    pub fn table_with<K: Datum, V: Datum>(
        &self,
        topic: &str,
        name: &str,
        key: Format,
        value: Format,
    ) -> KTable<K, V> {
        self.read_table(topic, name, (key, value), None)
    }

    fn read_table<K: Datum, V: Datum>(
        &self,
        topic: &str,
        name: &str,
        (key, value): (Format, Format),
        timestamps: Option<TimestampExtractor>,
    ) -> KTable<K, V> {
        let store = StoreDefinition::key_value(
            name,
            if key.keeps_partitions() { key.widened() } else { K::format() },
            if value.uses_registry() { V::format() } else { value.clone() },
        );
        let source = self.graph.lock().read_stream(&format!("{name}-source"), topic, key, value);
        if let Some(extractor) = timestamps {
            self.graph.lock().set_timestamp_extractor(source, extractor);
        }
        let node = self.graph.lock().keep_topic_in(store, source);
        KTable::stored(&self.graph, node, name)
    }

    /// A store for processors of one's own ([`KStream::process`]).
    pub fn add_store(&self, name: &str, key: Serde, value: Serde) {
        self.graph.lock().store(StoreSpec { name: Str::copy(name), key, value });
    }

    /// [`StreamsBuilder::add_store`] of any kind, and any formats that use no registry.
    pub fn add_store_with(&self, store: StoreDefinition) {
        self.graph.lock().add_store(store);
    }

    /// The finished topology, or the first thing that is wrong with it.
    pub fn build(self) -> Result<Topology, TopologyError> {
        std::mem::take(&mut *self.graph.lock()).build()
    }
}

#[cfg(test)]
mod tests;
