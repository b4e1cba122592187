//! Node metadata in addition to the fields of [`super::Node`].

use crate::Format;
use crate::processor::{CombinerSupplier, ProcessError, TableView};
use crate::record::{Origin, Record};
use std::sync::Arc;

/// Returns the event time (ms) of a record that was read, in place of the timestamp that it has in
/// its topic. A record whose time is negative is dropped.
pub type TimestampExtractor =
    Arc<dyn Fn(&Record, &Origin) -> Result<i64, ProcessError> + Send + Sync>;

/// Returns the partition that a record is written to; with `None`, the producer chooses.
pub(crate) type Partitioner = fn(&Record) -> Option<i32>;

/// Returns the partitions that a record is written to, given how many its topic has. `None` leaves
/// the choice to the default.
pub(crate) type ChoosePartitions =
    dyn Fn(&Record, i32) -> Result<Option<Vec<i32>>, ProcessError> + Send + Sync;

#[derive(Clone)]
pub(crate) struct CustomPartitioner {
    pub choose: Arc<ChoosePartitions>,
    /// The topic's partition count, set by the worker for each task.
    pub partitions: i32,
}

impl std::fmt::Debug for CustomPartitioner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CustomPartitioner of {} partitions", self.partitions)
    }
}

#[derive(Clone)]
pub(crate) struct NodeDetails {
    /// Formats in the topic of a source or sink.
    pub key: Format,
    pub value: Format,
    /// Explicit partition count of a source's repartition topic.
    pub partitions: Option<i32>,
    /// Identifies the contents of the exchange that a source reads. See [`crate::batch`].
    pub fingerprint: Option<u64>,
    pub timestamp: Option<TimestampExtractor>,
    /// Windows of the nearest upstream windowed aggregation.
    pub windowing: Option<super::Windowing>,
    pub timing: Option<super::WindowTiming>,
    /// How long the node can hold a record or a result, in its own stream time.
    pub delay_ms: i64,
    /// Whether the node has a store that the same step lacks in release 0.1.
    pub has_added_store: bool,
    pub partitioner: Option<Partitioner>,
    /// Takes precedence over `partitioner`.
    pub custom_partitioner: Option<CustomPartitioner>,
    /// Format of the partitioning key, if it differs from the upstream topic's key.
    pub partition_key: Option<Format>,
    pub keys: super::key_groups::KeyDetails,
    /// Set if the node forwards a table that supports lookups.
    pub view: Option<TableView>,
    /// Whether the node materializes that table.
    pub stores_rows: bool,
    /// Whether the node writes each record to its only store, replacing the key's row.
    pub is_upsert: bool,
    /// The join whose misses the node counts.
    pub join: Option<protocol::Str>,
    /// Whether the node forwards changes only after its parents have handled the whole input.
    pub is_deferred: bool,
    /// For a source, the sources of the tables that its records are joined with.
    pub table_sources: Vec<super::NodeId>,
    pub value_use: super::ValueUse,
    /// Set if the task's cache can combine the node's input records.
    pub combiner: Option<CombinerSupplier>,
    /// Whether the node's input is cached by default, because no reader needs every update.
    pub merges_updates: bool,
}

impl NodeDetails {
    pub(super) fn new((key, value): (Format, Format)) -> NodeDetails {
        NodeDetails {
            key,
            value,
            partitions: None,
            fingerprint: None,
            timestamp: None,
            partitioner: None,
            custom_partitioner: None,
            partition_key: None,
            keys: Default::default(),
            view: None,
            delay_ms: 0,
            has_added_store: false,
            stores_rows: false,
            is_upsert: false,
            join: None,
            is_deferred: false,
            windowing: None,
            timing: None,
            table_sources: Vec::new(),
            value_use: super::ValueUse::default(),
            combiner: None,
            merges_updates: false,
        }
    }
}

impl std::fmt::Debug for NodeDetails {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut fields = f.debug_struct("NodeDetails");
        fields.field("key", &self.key).field("value", &self.value).finish_non_exhaustive()
    }
}
