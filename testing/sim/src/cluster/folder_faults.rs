//! Partitions' folders that somebody removes, or that cannot be read.

use std::sync::Arc;

use storage::checkpoint::{self, PartitionName};
use storage::{Disk, DiskError};

use super::event::Event;
use super::machine::Machine;
use super::process::{Offline, Process};
use super::world::World;
use sim_disk::data_dir;

impl World {
    /// Somebody removes one partition's folder of a broker that is down, or all of them. Those that no checkpoint speaks of stay:
    /// nobody could know that they were there.
    pub(super) fn remove_folders(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        self.go_down(victim, false);
        let mut had_records = partitions_with_records(&self.machines[victim]);
        self.random.shuffle(&mut had_records);
        if self.random.bool() {
            had_records.truncate(1);
        }
        self.say(|| format!("the folders of {had_records:?} are removed on {victim}"));
        self.report.removed_folders += had_records.len() as u32;
        let removed = remove_partitions(&self.machines[victim], &had_records);
        self.checker.note(removed.map_err(|e| e.to_string()));
        let image = self.checker.metadata.newest().map(Arc::clone);
        let of = &mut self.machines[victim];
        for (topic, partition) in &had_records {
            let id = image.as_ref().and_then(|image| Some(image.topic(topic)?.id));
            of.ends.retain(|key, _| Some(key.0) != id || key.1 != *partition);
        }
        of.removed.extend(had_records);
        of.replaced = true;
        let delay = self.random.u64(1..2_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    /// A partition's folder cannot be read for a while. If its log could not be opened it waits until somebody starts the broker anew.
    pub(super) fn fail_reads(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        let had_records = partitions_with_records(&self.machines[victim]);
        let Some((topic, partition)) = self.random.choice(had_records) else { return };
        if self.random.bool() {
            self.die(victim, false);
        }
        self.say(|| format!("{victim} cannot read {topic}-{partition}"));
        let folder = data_dir().join(format!("{topic}-{partition}"));
        self.machines[victim].disk.fail_reads_in(Some(folder));
        let delay = self.random.u64(200..4_000);
        self.at(delay, Event::Repaired(victim));
    }
}

/// Not so when a log could not be opened, or is about to fail: its replica withdraws, whatever is on the disk.
pub(super) fn can_be_read(machine: &Machine) -> bool {
    let withdraws = |process: &Process| {
        process.withdrawing
            || process.offline.values().any(|of| *of == Offline::Unreadable)
            || process.partitions.values().any(|hosted| hosted.read_failed.get())
    };
    !machine.disk.refuses_reads() && !machine.process.as_ref().is_some_and(withdraws)
}

/// Partitions of which a checkpoint says that they have durable records.
fn partitions_with_records(machine: &Machine) -> Vec<PartitionName> {
    let file = data_dir().join("recovery-point-offset-checkpoint");
    let points = machine.disk.look(|| checkpoint::read(&machine.disk, &file)).unwrap_or_default();
    points.into_iter().filter(|(_, offset)| *offset > 0).map(|(name, _)| name).collect()
}

fn remove_partitions(machine: &Machine, partitions: &[PartitionName]) -> Result<(), DiskError> {
    for (topic, partition) in partitions {
        machine.disk.remove_dir(&data_dir().join(format!("{topic}-{partition}")))?;
    }
    machine.disk.sync_dir(&data_dir())
}
