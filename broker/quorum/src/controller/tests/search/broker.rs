//! What one broker has, and what it knows.

use super::step::Loses;
use crate::image::PartitionImage;

/// What a broker acts by.
#[derive(Debug, Clone)]
pub(super) struct Known {
    pub(super) partition: PartitionImage,
    /// `min.insync.replicas`.
    pub(super) minimum: usize,
    /// Nobody but those in sync may lead, as far as is known: only then anything is committed.
    pub(super) nobody_eligible: bool,
    /// Replicas that a proposal would add: they count as in sync.
    pub(super) counted: Vec<i32>,
}

impl Known {
    /// What the metadata says now, and what was known before.
    pub(super) fn new(partition: PartitionImage, minimum: usize, before: Option<Self>) -> Self {
        // While nothing is decided, those whom a proposal would add still count.
        let same = |of: &Self| of.partition.partition_epoch == partition.partition_epoch;
        let counted = before.filter(same).map(|before| before.counted).unwrap_or_default();
        Self { nobody_eligible: partition.elr.is_empty(), partition, minimum, counted }
    }

    /// The controller's answer says who is in sync, and not who is eligible.
    pub(super) fn answered(&mut self, answer: &PartitionImage) {
        if answer.partition_epoch <= self.partition.partition_epoch {
            return;
        }
        let somebody_left = self.partition.isr.iter().any(|id| !answer.isr.contains(id));
        self.nobody_eligible &= !somebody_left;
        self.counted.clear();
        let replicas = self.partition.replicas.clone();
        self.partition = PartitionImage { replicas, ..answer.clone() };
    }

    /// Whose copies the leader waits for; `None`: it commits nothing.
    pub(super) fn waits_for(&self) -> Option<Vec<i32>> {
        let enough = self.partition.isr.len() >= self.partition.effective_min_isr(self.minimum);
        let mut ids = self.partition.isr.to_vec();
        ids.extend(self.counted.iter().filter(|id| !self.partition.isr.contains(id)));
        (enough && self.nobody_eligible).then_some(ids)
    }
}

/// A broker's process and disk.
#[derive(Debug, Clone)]
pub(super) struct Broker {
    pub(super) is_up: bool,
    /// Its registration.
    pub(super) epoch: i64,
    /// The registration that its folder remembers.
    pub(super) noted: i64,
    pub(super) disk: u8,
    /// It has everything that was committed.
    pub(super) has_all: bool,
    /// What it acts by; nothing before it has seen its registration.
    pub(super) known: Option<Known>,
}

impl Broker {
    pub(super) fn new(id: i32, epoch: i64) -> Self {
        let disk = id as u8 + 1;
        Self { is_up: true, epoch, noted: epoch, disk, has_all: true, known: None }
    }

    /// The leader and its epoch that it goes by.
    pub(super) fn leader(&self) -> Option<(i32, i32)> {
        let known = self.known.as_ref().filter(|_| self.is_up)?;
        Some((known.partition.leader, known.partition.leader_epoch))
    }

    /// Its process ends.
    pub(super) fn stop(&mut self, loses: Loses) -> Option<()> {
        if !self.is_up {
            return None;
        }
        (self.is_up, self.known) = (false, None);
        if loses != Loses::Nothing {
            (self.has_all, self.noted) = (false, -1);
        }
        if loses == Loses::Disk {
            self.disk += 10;
        }
        Some(())
    }
}
