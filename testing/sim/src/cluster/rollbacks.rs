//! Faults that cost one disk its latest writes while all machines lose power. That machine returns
//! first, and nothing but the other replicas can show what it lacks.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use quorum::identity::METADATA_DIR;
use sim_disk::{SimDisk, data_dir};
use storage::{Disk, OpenMode, journal};

use super::checks::progress::unmet_cluster_condition;
use super::machine::{Crash, Machine, host};
use super::world::World;
use super::{BROKER_SESSION_MS, DATA_TOPIC, admin, pick};

impl World {
    /// Returns a machine's logs to a volume snapshot that was taken since its last start.
    pub(super) fn restore_snapshot(self: &Rc<Self>, id: usize) {
        if !self.becomes_comparable() {
            return;
        }
        let machine = &self.machines[id];
        let process = machine.process.get();
        let snapshot = machine.disk.borrow().copy(fastrand::u64(..));
        let injuries = self.injuries_of(id);
        if !self.last(fastrand::u64(100..2_000)) || machine.process.get() != process {
            return;
        }
        self.damage_in_outage(id, "restored snapshots", |machine| {
            let current = machine.disk.replace(snapshot.clone());
            snapshot.pass_for(&current);
            self.injuries.borrow_mut().extend(injuries);
            // Nothing reveals that a voter's snapshot lacks metadata.
            if id < self.plan.controllers {
                copy_dir(&current, &snapshot, &data_dir().join(METADATA_DIR));
            }
        });
    }

    /// Returns a voter to a copy of its files that lacks metadata which only one other voter has.
    pub(super) fn restore_voter(self: &Rc<Self>) {
        if !self.becomes_comparable() {
            return;
        }
        let Some(leader) = self.controller() else { return };
        let mut others: Vec<usize> =
            (0..self.plan.controllers).filter(|id| *id != leader).collect();
        fastrand::shuffle(&mut others);
        let [id, lagging, ..] = others[..] else { return };
        if !self.becomes_redundant(id) {
            return;
        }
        let copy = self.machines[id].disk.borrow().copy(fastrand::u64(..));
        let injuries = self.injuries_of(id);
        let lag_ms = fastrand::u64(100..500);
        self.disconnect(host(leader), host(lagging), lag_ms + 50);
        admin::move_leader(self, DATA_TOPIC, 0, leader);
        if self.last(lag_ms) && self.is_replaceable(id) {
            self.stop(leader, Crash::Power, 2 * BROKER_SESSION_MS, |_| {});
            self.lose_in_outage(id, "restored voters", |machine| {
                machine.disk.replace(copy);
                self.injuries.borrow_mut().extend(injuries);
            });
        }
    }

    /// Damages a journal, the end of a log or the metadata log.
    pub(super) fn damage_latest_writes(self: &Rc<Self>, id: usize) {
        // A node that lists no other voter waits for `vltava repair`.
        if id == 0 && self.plan.initial_voters == 1 {
            return;
        }
        self.damage_in_outage(id, "damaged disks", |machine| {
            let disk = &*machine.disk.borrow();
            match fastrand::u8(..4) {
                0 => {
                    self.expect_holes(machine);
                    flip_bit(disk, &data_dir().join(pick(&journal::FILE_NAMES)));
                }
                1 => {
                    self.expect_holes(machine);
                    shorten(disk, &data_dir().join(pick(&journal::FILE_NAMES)));
                }
                2 => {
                    let index = fastrand::i32(0..self.plan.data_partitions);
                    let dir = data_dir().join(format!("{DATA_TOPIC}-{index}"));
                    shorten(disk, &last_log(disk, &dir));
                }
                _ => flip_bit(disk, &last_log(disk, &data_dir().join(METADATA_DIR))),
            }
        });
    }

    fn damage_in_outage(
        self: &Rc<Self>,
        id: usize,
        event: &'static str,
        damage: impl FnOnce(&Machine),
    ) {
        if self.becomes_comparable() && self.becomes_redundant(id) {
            self.lose_in_outage(id, event, damage);
        }
    }

    /// Waits until any second replica would reveal a loss. An election that times out relies on that.
    fn becomes_comparable(&self) -> bool {
        if self.plan.compares_all_logs {
            return true;
        }
        let is_in_sync = || unmet_cluster_condition(self).is_none();
        loop {
            // The brokers need a moment to record a change of the ISR.
            let was_in_sync = is_in_sync();
            if !self.last(200) {
                return false;
            }
            if was_in_sync && is_in_sync() {
                return true;
            }
        }
    }

    fn lose_in_outage(
        self: &Rc<Self>,
        id: usize,
        event: &'static str,
        damage: impl FnOnce(&Machine),
    ) {
        self.count(event);
        let machine = &self.machines[id];
        machine.has_lost_data.set(true);
        // The others either stay down, or form the quorum while they are slow to open their logs.
        let others_start_slowly = fastrand::bool();
        for other in (0..self.machines.len()).filter(|other| *other != id) {
            if others_start_slowly {
                self.restart_slowly(other);
            } else {
                self.stop(other, Crash::Power, fastrand::u64(50..2_500), |_| {});
            }
        }
        self.stop(id, Crash::Power, fastrand::u64(1..100), |machine| {
            damage(machine);
            let checker = &mut *self.checker.borrow_mut();
            checker.unverified.extend(checker.partitions.keys().map(|key| (id, *key)));
            checker.replicas.retain(|(machine, _), _| *machine != id);
        });
    }
}

fn last_log(disk: &SimDisk, dir: &Path) -> PathBuf {
    let names = disk.list(dir).unwrap_or_default();
    dir.join(names.into_iter().rfind(|name| name.ends_with(".log")).unwrap_or_default())
}

fn flip_bit(disk: &SimDisk, path: &Path) {
    let Ok(Some(bytes)) = disk.read_file(path) else { return };
    // The journal's blocks are mostly padding.
    let Some(at) = fastrand::choice(Vec::from_iter((0..bytes.len()).filter(|at| bytes[*at] != 0)))
    else {
        return;
    };
    write(disk, path, at, &[bytes[at] ^ (1 << fastrand::u8(..8))]);
}

fn shorten(disk: &SimDisk, path: &Path) {
    let Ok(file) = disk.open(path, OpenMode::Write) else { return };
    let shortened = file.len().and_then(|len| file.truncate(fastrand::u64(..=len)));
    shortened.and_then(|()| file.sync()).expect("the disk has just been reset");
}

fn write(disk: &SimDisk, path: &Path, position: usize, bytes: &[u8]) {
    let file = disk.open(path, OpenMode::Create).expect("the disk has just been reset");
    let written = file.write_at(&mut [IoSlice::new(bytes)], position as u64);
    written.and_then(|()| file.sync()).expect("the disk has just been reset");
}

fn copy_dir(from: &SimDisk, to: &SimDisk, dir: &Path) {
    to.remove_dir(dir).and_then(|()| to.make_durable(dir)).expect("the copy has no faults");
    for name in from.list(dir).expect("the disk has just been reset") {
        let path = dir.join(name);
        write(to, &path, 0, &from.read_file(&path).ok().flatten().unwrap_or_default());
    }
    to.sync_dir(dir).expect("the copy has no faults");
}
