//! A broker's work with its disk: checkpoints, and what happens when it is full or fails.

use std::collections::BTreeSet;

use storage::{DiskError, Writes};

use super::event::Task;
use super::process::{Offline, Process};
use super::world::World;

/// How often it is looked whether a full disk is to be probed.
const PROBE_MS: u64 = 100;

/// Recovery point and log start of partitions, as they were at some time.
pub(super) type Points = Vec<((String, i32), i64, i64)>;

impl Process {
    /// Writes recovery points, log starts and high watermarks.
    pub(super) fn checkpoint(&self) -> Result<(), DiskError> {
        for hosted in self.partitions.values() {
            let replica = &hosted.replica;
            replica.log().note_high_watermark(replica.high_watermark().offset);
        }
        self.log_dir.checkpoint()?;
        self.log_dir.checkpoint_high_watermarks()
    }

    pub(super) fn points(&self) -> Points {
        let points = self.partitions.iter().map(|(key, hosted)| {
            let log = hosted.replica.log();
            ((hosted.topic.clone(), key.1), log.recovery_point(), log.start_offset())
        });
        points.collect()
    }
}

impl World {
    /// When the disk has filled up: says so, and looks for room until there is some.
    pub(super) fn look_at_gate(&mut self, machine: usize) {
        let Some(process) = self.process(machine) else { return };
        let full = process.gate.lock().writes() == Writes::Full;
        if full && !std::mem::replace(&mut process.probing, true) {
            self.report.full_disks += 1;
            self.say(|| format!("{machine} takes no records: its disk is full"));
            self.task(machine, 0, Task::ReportWrites);
            self.task(machine, PROBE_MS, Task::Probe);
        }
    }

    pub(super) fn probe(&mut self, machine: usize) -> Result<(), String> {
        let mono = self.machines[machine].mono(self.now());
        let Some(process) = self.process(machine) else { return Ok(()) };
        let due = process.gate.lock().probe_is_due(mono);
        if due {
            match process.reserve.probe() {
                Err(error) if !error.is_transient() => return self.disk_failed(machine, &error),
                found => {
                    let opened = process.gate.lock().probed(found.is_ok(), mono);
                    if opened {
                        process.probing = false;
                        // What could not be opened for want of room is.
                        let waits =
                            process.offline.values_mut().filter(|of| **of == Offline::Waits);
                        waits.for_each(|of| *of = Offline::MayOpen);
                        let hosted = process.partitions.values();
                        let leaders: BTreeSet<i32> =
                            hosted.map(|hosted| hosted.replica.assignment().leader).collect();
                        self.say(|| format!("{machine} takes records again"));
                        self.task(machine, 0, Task::Apply);
                        for leader in leaders {
                            self.task(machine, 1, Task::Fetch(leader));
                        }
                        return self.report_writes(machine);
                    }
                }
            }
        }
        self.task(machine, PROBE_MS, Task::Probe);
        Ok(())
    }

    /// A process whose disk fails ends: what it would say about its disk cannot be trusted any more.
    pub(super) fn disk_failed(&mut self, machine: usize, error: &DiskError) -> Result<(), String> {
        let of = &self.machines[machine];
        if !of.disk.stops() && !of.disk.is_faulty() {
            return Err(format!("machine {machine}: {error}, and the disk is as it should be"));
        }
        self.say(|| format!("{machine}'s disk fails: {error}"));
        self.die_in_call(machine);
        Ok(())
    }

    /// [`Mistake::StaleCheckpoints`].
    pub(super) fn write_points(&mut self, machine: usize, points: Points) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        match process.log_dir.write_checkpoints(points) {
            Err(error) if !error.is_transient() => self.disk_failed(machine, &error),
            _ => Ok(()),
        }
    }
}
