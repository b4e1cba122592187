//! The model of one broker.

use super::step::Loses;
use crate::image::PartitionImage;

/// A broker's view of the partition.
#[derive(Debug, Clone)]
pub(super) struct Known {
    pub(super) partition: PartitionImage,
    /// `min.insync.replicas`.
    pub(super) minimum: usize,
    /// Whether the ELR is known to be empty, which commits require.
    pub(super) none_eligible: bool,
    /// Replicas that a proposal would add: they count as in sync.
    pub(super) counted: Vec<i32>,
}

impl Known {
    /// Merges new metadata with the previous view.
    pub(super) fn new(partition: PartitionImage, minimum: usize, before: Option<Self>) -> Self {
        // Proposed additions still count while the proposal is pending.
        let same = |of: &Self| of.partition.partition_epoch == partition.partition_epoch;
        let counted = before.filter(same).map_or_default(|before| before.counted);
        Self { none_eligible: partition.elr.is_empty(), partition, minimum, counted }
    }

    /// Applies the controller's response, which has the ISR but not the ELR.
    pub(super) fn answered(&mut self, answer: &PartitionImage) {
        if answer.partition_epoch <= self.partition.partition_epoch {
            return;
        }
        let any_left = self.partition.isr.iter().any(|id| !answer.isr.contains(id));
        self.none_eligible &= !any_left;
        self.counted.clear();
        let replicas = self.partition.replicas.clone();
        self.partition = PartitionImage { replicas, ..answer.clone() };
    }

    /// Returns the replicas required for a commit, or `None` if the leader cannot commit.
    pub(super) fn waits_for(&self) -> Option<Vec<i32>> {
        let enough = self.partition.isr.len() >= self.partition.effective_min_isr(self.minimum);
        let mut ids = self.partition.isr.to_vec();
        ids.extend(self.counted.iter().filter(|id| !self.partition.isr.contains(id)));
        (enough && self.none_eligible).then_some(ids)
    }
}

/// A broker's process and disk.
#[derive(Debug, Clone)]
pub(super) struct Broker {
    pub(super) is_up: bool,
    pub(super) epoch: i64,
    /// The epoch stored in its directory.
    pub(super) noted: i64,
    pub(super) disk: u8,
    /// Whether it has all committed records.
    pub(super) has_all: bool,
    /// Its view, or `None` until it has seen its registration.
    pub(super) known: Option<Known>,
}

impl Broker {
    pub(super) fn new(id: i32, epoch: i64) -> Self {
        let disk = id as u8 + 1;
        Self { is_up: true, epoch, noted: epoch, disk, has_all: true, known: None }
    }

    /// Returns the leader and leader epoch known to this broker.
    pub(super) fn leader(&self) -> Option<(i32, i32)> {
        if !self.is_up {
            return None;
        }
        let known = self.known.as_ref()?;
        Some((known.partition.leader, known.partition.leader_epoch))
    }

    pub(super) fn stop(&mut self, loses: Loses) -> Option<()> {
        if !self.is_up {
            return None;
        }
        self.is_up = false;
        self.known = None;
        if loses != Loses::Nothing {
            self.has_all = false;
            self.noted = -1;
        }
        if loses == Loses::Disk {
            self.disk += 10;
        }
        Some(())
    }
}
