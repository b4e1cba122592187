//! Partition state derived from metadata records.

use std::collections::BTreeSet;

use quorum::image::PartitionImage;
use quorum::record::{PartitionChange, PartitionRecord};

#[derive(Debug)]
pub(super) struct Partition {
    pub(super) leader_epoch: i32,
    pub(super) partition_epoch: i32,
    pub(super) replicas: Vec<i32>,
    isr: Vec<i32>,
    elr: Vec<i32>,
    /// Replicas that have not been in sync since their disk was replaced.
    pub(super) emptied: BTreeSet<i32>,
}

impl From<&PartitionRecord> for Partition {
    fn from(of: &PartitionRecord) -> Self {
        Self {
            leader_epoch: of.leader_epoch,
            partition_epoch: of.partition_epoch,
            replicas: of.replicas.clone(),
            isr: of.isr.clone(),
            elr: of.elr.clone(),
            emptied: BTreeSet::new(),
        }
    }
}

impl From<&PartitionImage> for Partition {
    fn from(of: &PartitionImage) -> Self {
        Self {
            leader_epoch: of.leader_epoch,
            partition_epoch: of.partition_epoch,
            replicas: of.replicas.to_vec(),
            isr: of.isr.to_vec(),
            elr: of.elr.to_vec(),
            emptied: of.emptied_replicas.iter().copied().collect(),
        }
    }
}

impl Partition {
    /// Returns whether a replica may lack records held by former ISR members.
    pub(super) fn may_lack(&self, replica: i32) -> bool {
        !self.isr.contains(&replica) && !self.elr.contains(&replica)
    }

    /// Returns whether this replica's log is empty while another's is not.
    pub(super) fn is_empty_alone(&self, replica: i32) -> bool {
        let is_empty = |id: &i32| self.emptied.contains(id);
        is_empty(&replica) && !self.replicas.iter().all(is_empty)
    }

    pub(super) fn apply(&mut self, change: &PartitionChange) {
        self.partition_epoch += 1;
        for id in change.isr.iter().flatten() {
            self.emptied.remove(id);
        }
        for (known, new) in [
            (&mut self.replicas, &change.replicas),
            (&mut self.isr, &change.isr),
            (&mut self.elr, &change.elr),
        ] {
            if let Some(new) = new {
                known.clone_from(new);
            }
        }
    }
}
