//! The partitions that this broker follows.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::Uuid;

use crate::partition::{Partition, PartitionsView};

/// The followed partitions as of the last view. A leader change always replaces the topic's entry,
/// so only changed topics are rescanned.
#[derive(Debug, Default)]
pub(super) struct Followed {
    view: Arc<PartitionsView>,
    partitions: BTreeMap<(Uuid, i32), (i32, Arc<Partition>)>,
}

impl Followed {
    /// Applies a newer view. Returns whether any current or former follower is affected.
    pub(super) fn update(&mut self, view: Arc<PartitionsView>) -> bool {
        let mut is_affected = false;
        for (before, after) in view.changes_since(&self.view) {
            for partition in before.into_iter().flat_map(|topic| topic.online()) {
                let key = (partition.topic_id, partition.index);
                is_affected |= self.partitions.remove(&key).is_some();
            }
            for partition in after.into_iter().flat_map(|topic| topic.online()) {
                if let Some(leader) = partition.follows() {
                    let key = (partition.topic_id, partition.index);
                    self.partitions.insert(key, (leader, Arc::clone(partition)));
                    is_affected = true;
                }
            }
        }
        self.view = view;
        is_affected
    }

    /// Each with its leader, sorted by topic id and index.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(i32, Arc<Partition>)> {
        self.partitions.values()
    }
}
