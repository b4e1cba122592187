//! The offset sync record that marks writes by other producers. No I/O.

use client::TopicPartition;
use protocol::Uuid;

use super::{OffsetSync, Run, TopicIds};

/// Partition `n` is marked by a sync of the unused partition `FIRST - n`, which compaction keeps.
const FIRST: i32 = -2;

/// The copy has records of other producers before the offset `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) end: i64,
    pub(crate) copy_id: Uuid,
}

impl Mark {
    pub(super) fn to_sync(self, original: &TopicPartition) -> (TopicPartition, OffsetSync) {
        let run = Run { source: 0, target: self.end - 1, length: 1 };
        let ids = TopicIds { target: self.copy_id, ..TopicIds::default() };
        (renumbered(original), OffsetSync { run, ids })
    }

    /// With the partition of the original. `None` for other offset syncs.
    pub(super) fn of_sync(
        key: &TopicPartition,
        sync: OffsetSync,
    ) -> Option<(TopicPartition, Mark)> {
        let mark = Mark { end: sync.run.target_end(), copy_id: sync.ids.target };
        (key.partition <= FIRST).then(|| (renumbered(key), mark))
    }
}

fn renumbered(of: &TopicPartition) -> TopicPartition {
    TopicPartition::new(of.topic.clone(), FIRST.saturating_sub(of.partition))
}
