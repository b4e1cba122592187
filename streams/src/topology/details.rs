//! What a topology knows of a node beside the fields of [`super::Node`].

use crate::Format;
use crate::processor::{ProcessError, TableView};
use crate::record::{Origin, Record};
use std::sync::Arc;

/// Returns the event time (ms) of a record that was read, in place of the timestamp that it has in its topic. A record whose time is
/// negative is dropped.
pub type TimestampExtractor =
    Arc<dyn Fn(&Record, &Origin) -> Result<i64, ProcessError> + Send + Sync>;

/// Returns the partition that a record is written to; with `None`, the producer chooses.
pub(crate) type Partitioner = fn(&Record) -> Option<i32>;

/// Returns the partitions that a record is written to, given how many its topic has. `None` leaves the choice to the default.
pub(crate) type ChoosePartitions =
    dyn Fn(&Record, i32) -> Result<Option<Vec<i32>>, ProcessError> + Send + Sync;

/// A partitioner of the user's.
#[derive(Clone)]
pub(crate) struct OwnPartitioner {
    pub choose: Arc<ChoosePartitions>,
    /// Of the topic. A worker sets it in each task.
    pub partitions: i32,
}

impl std::fmt::Debug for OwnPartitioner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "OwnPartitioner of {} partitions", self.partitions)
    }
}

#[derive(Clone)]
pub(crate) struct NodeDetails {
    /// Formats in the topic of a source or sink.
    pub key: Format,
    pub value: Format,
    /// Of the repartition topic that a source reads, if the app chooses them.
    pub partitions: Option<i32>,
    pub timestamp: Option<TimestampExtractor>,
    /// Of the nearest aggregation in windows that its records come from.
    pub windowing: Option<super::Windowing>,
    pub partitioner: Option<Partitioner>,
    /// It is asked before `partitioner`.
    pub own_partitioner: Option<OwnPartitioner>,
    /// The format of the keys by which its records are partitioned, where the topic above it has other keys.
    pub partition_key: Option<Format>,
    /// There if the node forwards a table whose rows can be looked up.
    pub view: Option<TableView>,
    /// It keeps the latest rows of that table in a store.
    pub stores_rows: bool,
}

impl NodeDetails {
    pub(super) fn new((key, value): (Format, Format)) -> NodeDetails {
        NodeDetails {
            key,
            value,
            partitions: None,
            timestamp: None,
            partitioner: None,
            own_partitioner: None,
            partition_key: None,
            view: None,
            stores_rows: false,
            windowing: None,
        }
    }
}

impl std::fmt::Debug for NodeDetails {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut fields = f.debug_struct("NodeDetails");
        fields.field("key", &self.key).field("value", &self.value).finish_non_exhaustive()
    }
}
