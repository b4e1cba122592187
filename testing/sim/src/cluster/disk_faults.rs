//! Disks that are lost, full, slow, or not what they were.

use quorum::identity::METADATA_DIR;
use storage::{Disk, DiskError};

use super::event::Event;
use super::machine::Machine;
use super::process::Offline;
use super::world::World;
use super::{Mistake, SESSION_MS};
use sim_disk::data_dir;

impl World {
    /// A machine comes back with an empty disk.
    pub(super) fn lose_disk(&mut self) {
        let victim = self.random.usize(..self.machines.len());
        if self.is_spare(victim) {
            self.replace_disk(victim, 2_000);
            self.and_others(victim);
        }
    }

    /// A machine goes down and comes back with an empty disk, after `longest` ms at most.
    pub(super) fn replace_disk(&mut self, victim: usize, longest: u64) {
        self.say(|| format!("{victim} loses its disk"));
        self.go_down(victim, false);
        let mut random = self.random.fork();
        let of = &mut self.machines[victim];
        of.new_disk(&mut random);
        of.replaced = true;
        self.report.lost_disks += 1;
        let delay = self.random.u64(1..longest);
        self.at(delay, Event::Start(victim));
    }

    /// The power fails everywhere, and one machine has lost its disk. It has no logs to open, so it is up before the others.
    pub(super) fn lose_power_and_disk(&mut self) {
        let victim = self.random.usize(..self.machines.len());
        if !self.is_spare(victim) {
            return;
        }
        self.replace_disk(victim, 50);
        for machine in (0..self.machines.len()).filter(|machine| *machine != victim) {
            if self.machines[machine].process.is_some() {
                self.die(machine, true);
            }
            let opens_for = self.random.u64(..3 * SESSION_MS);
            self.machines[machine].behind_until = self.now() + opens_for;
        }
    }

    /// Somebody copies a disk, or puts a copy back: of an earlier life of the broker, or of the same. Whoever may have voted must not
    /// be given an old disk: it would break its word.
    pub(super) fn old_disk(&mut self) {
        if self.plan.machines == self.plan.controllers {
            return;
        }
        let victim = self.random.usize(self.plan.controllers..self.plan.machines);
        let process = self.machines[victim].process.as_ref();
        if process.is_none_or(|process| process.broker_epoch < 0) {
            return;
        }
        if self.machines[victim].backup.is_none() {
            self.say(|| format!("{victim}'s disk is copied"));
            let disk = &self.machines[victim].disk;
            let copy = disk.copy(self.random.u64(..));
            if self.has(Mistake::CopyPassesForOriginal) {
                copy.pass_for(disk);
            }
            self.machines[victim].backup = Some(copy);
            return;
        }
        if !self.is_spare(victim) {
            return;
        }
        let Some(disk) = self.machines[victim].backup.take() else { return };
        self.say(|| format!("{victim} is given an old disk"));
        self.go_down(victim, false);
        let of = &mut self.machines[victim];
        of.disk = disk;
        of.ends.clear();
        of.replaced = true;
        self.report.old_disks += 1;
        let delay = self.random.u64(1..2_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    /// Somebody empties the folder of the metadata of a broker that is down. It must not start: the disk still has the name under
    /// which it has voted.
    pub(super) fn empty_folder(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        self.say(|| format!("{victim}'s folder of the metadata is emptied"));
        self.go_down(victim, false);
        let emptied = remove_metadata(&self.machines[victim]);
        self.checker.note(emptied.map_err(|e| e.to_string()));
        let of = &mut self.machines[victim];
        (of.emptied, of.replaced) = (true, true);
        let delay = self.random.u64(1..1_000);
        self.at(delay, Event::Start(victim));
        self.and_others(victim);
    }

    pub(super) fn fail_sync(&mut self, victim: usize) {
        self.say(|| format!("a sync of {victim} fails"));
        self.machines[victim].disk.fail_syncs(1);
    }

    pub(super) fn slow_down(&mut self, victim: usize) {
        self.machines[victim].sync_ms = self.random.u64(30..400);
        self.at(self.machines[victim].sync_ms * 8, Event::Repaired(victim));
    }

    pub(super) fn fill_disk(&mut self, victim: usize) {
        self.say(|| format!("{victim}'s disk is nearly full"));
        let room = self.random.usize(0..4_000);
        let disk = &self.machines[victim].disk;
        disk.set_capacity_bytes(disk.used_bytes() + room);
        let delay = self.random.u64(200..4_000);
        self.at(delay, Event::Repaired(victim));
    }

    pub(super) fn repaired(&mut self, machine: usize) {
        let sync_ms = self.plan.sync_ms;
        let of = &mut self.machines[machine];
        of.sync_ms = sync_ms;
        of.disk.set_capacity_bytes(usize::MAX);
        of.disk.fail_reads_in(None);
        let mut offline = of.process.iter().flat_map(|process| process.offline.values());
        if offline.any(|of| *of == Offline::Unreadable) {
            self.die(machine, false);
        }
    }
}

fn remove_metadata(machine: &Machine) -> Result<(), DiskError> {
    machine.disk.remove_dir(&data_dir().join(METADATA_DIR))?;
    machine.disk.sync_dir(&data_dir())
}
