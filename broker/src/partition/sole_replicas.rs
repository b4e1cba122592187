//! Remembers across restarts which replicas were the only ones in sync.
//!
//! Such a replica may lead again while the others stay offline. The metadata cannot tell: the ISR also
//! shrinks to one member when all replicas crash together.

use std::collections::BTreeMap;

use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicChange};
use storage::LogDir;
use storage::checkpoint::PartitionName;

use super::registry::Partitions;

#[derive(Debug)]
pub(super) struct SoleReplicas {
    node_id: i32,
    leader_epochs: BTreeMap<PartitionName, i64>,
    is_dirty: bool,
}

impl SoleReplicas {
    pub(super) fn read(node_id: i32, log_dir: &LogDir) -> Self {
        Self { node_id, leader_epochs: log_dir.read_sole_replicas(), is_dirty: false }
    }

    /// Returns whether the replica was alone in `leader_epoch`. An older copy of the disk names an
    /// earlier epoch.
    pub(super) fn led_alone(&self, topic: &str, index: i32, leader_epoch: i32) -> bool {
        self.leader_epochs.get(&(topic.to_owned(), index)) == Some(&leader_epoch.into())
    }

    /// Follows a change of the metadata. A partition without a leader keeps its state.
    fn update(&mut self, image: &MetadataImage, changes: &[TopicChange<'_>]) {
        let node_id = self.node_id;
        let is_sole = |partition: &PartitionImage| {
            partition.leader == node_id && partition.isr.len() == 1 && partition.replicas.len() > 1
        };
        let count = self.leader_epochs.len();
        self.leader_epochs.retain(|(topic, index), _| {
            image.partition(topic, *index).is_some_and(|it| it.leader < 0 || is_sole(it))
        });
        self.is_dirty |= self.leader_epochs.len() < count;
        for topic in changes.iter().filter_map(|(_, after)| *after) {
            for (index, partition) in topic.iter().filter(|(_, partition)| is_sole(partition)) {
                let name = (topic.name.to_string(), index);
                let epoch = i64::from(partition.leader_epoch);
                self.is_dirty |= self.leader_epochs.insert(name, epoch) != Some(epoch);
            }
        }
    }
}

impl Partitions {
    /// Updates the checkpoint. Blocks. The next image retries a failed write.
    pub(super) fn record_sole_replicas(&self, image: &MetadataImage, changes: &[TopicChange<'_>]) {
        let leader_epochs = {
            let mut sole = self.sole_replicas.lock();
            sole.update(image, changes);
            if !sole.is_dirty {
                return;
            }
            sole.leader_epochs.clone()
        };
        match self.directories().first().log_dir.write_sole_replicas(&leader_epochs) {
            Ok(()) => self.sole_replicas.lock().is_dirty = false,
            Err(error) => tracing::warn!("cannot record which replicas are alone in sync: {error}"),
        }
    }
}
