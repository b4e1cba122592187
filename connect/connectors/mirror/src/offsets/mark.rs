//! The offset sync record that marks writes by other producers. No I/O.

use client::TopicPartition;
use protocol::Uuid;

use super::{OffsetSync, Run, TopicIds};

/// The marker of partition `n` is stored as a sync of the unused partition `FIRST_MARKER_PARTITION
/// - n`. It thus has a separate key, which compaction keeps.
const FIRST_MARKER_PARTITION: i32 = -2;

/// Indicates that a target partition holds records from other producers before the offset `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ForeignWriteMarker {
    pub(crate) end: i64,
    pub(crate) target_topic_id: Uuid,
}

impl ForeignWriteMarker {
    pub(super) fn to_sync(self, source_partition: &TopicPartition) -> (TopicPartition, OffsetSync) {
        let run = Run { source: 0, target: self.end - 1, length: 1 };
        let ids = TopicIds { target: self.target_topic_id, ..TopicIds::default() };
        (toggle_marker_partition(source_partition), OffsetSync { run, ids })
    }

    /// Decodes a marker and its source partition. Returns `None` for any other offset sync.
    pub(super) fn from_sync(
        key: &TopicPartition,
        sync: OffsetSync,
    ) -> Option<(TopicPartition, ForeignWriteMarker)> {
        let marker =
            ForeignWriteMarker { end: sync.run.target_end(), target_topic_id: sync.ids.target };
        (key.partition <= FIRST_MARKER_PARTITION).then(|| (toggle_marker_partition(key), marker))
    }
}

fn toggle_marker_partition(partition: &TopicPartition) -> TopicPartition {
    TopicPartition::new(
        partition.topic.clone(),
        FIRST_MARKER_PARTITION.saturating_sub(partition.partition),
    )
}
