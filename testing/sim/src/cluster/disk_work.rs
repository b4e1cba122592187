//! Flushes, checkpoints, retention, compaction and disk failure handling, with the broker's
//! concurrency:
//!
//! - Only one thread flushes a partition at a time (`storage::Flusher`).
//! - Housekeeping iterates over a snapshot of the partitions, so topics may be deleted and
//!   recreated during a pass (`broker::partition::housekeeping`).
//! - Compaction runs concurrently and its result is applied atomically
//!   (`broker::partition::compaction`).

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use protocol::ErrorCode;
use storage::log::{Compacted, CompactionRules, FlushPlan, KeyOffsets, ReadError};
use storage::{DiskError, Writes};

use super::Mistake;
use super::event::Task;
use super::hosted::Hosted;
use super::machine::{Offline, Process};
use super::message::Key;
use super::world::World;
use crate::SimDisk;

/// Interval for checking whether to probe a full disk.
const PROBE_MS: u64 = 100;
/// Maximum time per partition when there is much to delete.
const LONG_MS: u64 = 400;
/// Tombstones are kept: a replica offline beyond their retention would resurrect deleted keys.
const RULES: CompactionRules = CompactionRules {
    min_dirty_ratio: 0.1,
    min_lag_ms: 0,
    max_lag_ms: i64::MAX,
    delete_retention_ms: i64::MAX / 4,
};
/// A small key map, so that some passes are partial.
const KEY_BYTES: usize = 800;

/// A snapshot of each partition's recovery point and log start offset.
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

    /// Keeps a removed partition for tasks that still hold it.
    pub(super) fn keep_former(&mut self, key: Key, hosted: Hosted) {
        if self.to_clean.contains(&key) || !hosted.flushing.is_empty() {
            self.former.insert(key, hosted);
        }
    }
}

type Ran = (FlushPlan, Result<(), DiskError>);

/// Injects [`Mistake::FlushesAtOnce`] by running `other` when `plan` renames a file. Returns both
/// in completion order.
fn run_at_once(disk: &SimDisk, plan: FlushPlan, other: FlushPlan) -> Vec<Ran> {
    let run = |plan: FlushPlan| {
        let result = plan.run();
        (plan, result)
    };
    let (todo, done) = (Arc::new(Mutex::new(Some(other))), Arc::new(Mutex::new(Vec::new())));
    let (other, ran) = (Arc::clone(&todo), Arc::clone(&done));
    disk.before_rename(move || {
        let other = other.lock().take();
        ran.lock().extend(other.map(run));
    });
    let first = run(plan);
    disk.forget_meanwhile();
    let mut ran = std::mem::take(&mut *done.lock());
    ran.push(first);
    let late = todo.lock().take();
    ran.extend(late.map(run));
    ran
}

impl World {
    /// Reports a full disk and probes until space is available.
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
                        // Open the logs that failed for lack of space.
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

    /// Stops the process, since its view of the failed disk is unreliable.
    pub(super) fn disk_failed(&mut self, machine: usize, error: &DiskError) -> Result<(), String> {
        let of = &self.machines[machine];
        if !of.disk.stops() && !of.disk.is_faulty() {
            return Err(format!("machine {machine}: {error}, and the disk is as it should be"));
        }
        self.say(|| format!("{machine}'s disk fails: {error}"));
        self.die_in_call(machine);
        Ok(())
    }

    /// Injects [`Mistake::StaleCheckpoints`].
    pub(super) fn write_points(&mut self, machine: usize, points: Points) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        match process.log_dir.write_checkpoints(points) {
            Err(error) if !error.is_transient() => self.disk_failed(machine, &error),
            _ => Ok(()),
        }
    }

    pub(super) fn housekeeping(&mut self, machine: usize) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.to_clean = process.partitions.keys().copied().collect();
        self.clean_next(machine)
    }

    /// Applies retention to the next partition and frees the memory of old producers and logs.
    pub(super) fn clean_next(&mut self, machine: usize) -> Result<(), String> {
        let (_, wall) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(key) = process.to_clean.pop() else { return self.end_housekeeping(machine) };
        let held = process.partitions.get_mut(&key).or_else(|| process.former.get_mut(&key));
        let cleaned = held.map_or(Ok(()), |hosted| {
            let mark = hosted.replica.high_watermark().offset;
            let log = hosted.replica.log_mut();
            let removed = log.apply_retention(mark, wall);
            log.cool();
            log.expire_producers(wall, 24 * 3_600_000);
            removed.map(|_| ())
        });
        self.go_down_if_failed(machine, cleaned)?;
        let process = self.process(machine);
        let hosted = process.and_then(|of| of.partitions.get(&key));
        if hosted.is_some_and(|hosted| hosted.is_compacted) {
            self.task(machine, 1, Task::Compact(key));
        }
        let busy = !self.healed && self.random.u8(..6) == 0;
        let delay = self.random.u64(0..=if busy { LONG_MS } else { 2 });
        self.task(machine, delay, Task::CleanNext);
        Ok(())
    }

    fn end_housekeeping(&mut self, machine: usize) -> Result<(), String> {
        let stale = self.has(Mistake::StaleCheckpoints);
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.former.retain(|_, hosted| !hosted.flushing.is_empty());
        if stale {
            let points = process.points();
            let delay = self.random.u64(20..1_000);
            self.task(machine, delay, Task::WritePoints(points));
        } else {
            let written = process.checkpoint();
            self.go_down_if_failed(machine, written)?;
        }
        let delay = self.random.u64(300..2_000);
        self.task(machine, delay, Task::Housekeeping);
        Ok(())
    }

    /// A disk failure terminates the process, but a full disk does not.
    fn go_down_if_failed(
        &mut self,
        machine: usize,
        done: Result<(), DiskError>,
    ) -> Result<(), String> {
        match done {
            Err(error) if !error.is_transient() => self.disk_failed(machine, &error),
            _ => Ok(()),
        }
    }

    /// Queues a flush, which covers all records appended before it starts.
    pub(super) fn request_flush(&mut self, machine: usize, key: Key) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        if !std::mem::replace(&mut hosted.flush_queued, true) {
            let delay = self.random.u64(0..2);
            self.task(machine, delay, Task::Flush(key));
        }
    }

    /// Starts a flush. The current log contents become durable only after the disk latency.
    pub(super) fn flush(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let slow = self.machines[machine].sync_ms;
        let most = if self.has(Mistake::FlushesAtOnce) { 2 } else { 1 };
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        if hosted.flushing.len() >= most {
            // Wait for the flush in progress.
            return Ok(());
        }
        hosted.flush_queued = false;
        let plan = hosted.replica.log_mut().plan_flush();
        hosted.flushing.push(plan);
        let delay = self.random.u64(0..=slow);
        self.task(machine, delay, Task::Flushed(key));
        Ok(())
    }

    pub(super) fn flushed(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let disk = self.machines[machine].disk.clone();
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else {
            return self.flush_former(machine, key);
        };
        let mut plans = std::mem::take(&mut hosted.flushing).into_iter();
        let ran = match (plans.next(), plans.next()) {
            (Some(plan), Some(other)) => run_at_once(&disk, plan, other),
            (Some(plan), None) => {
                let result = plan.run();
                vec![(plan, result)]
            }
            _ => Vec::new(),
        };
        for (plan, result) in ran {
            self.note_flush(machine, key, &plan, result)?;
        }
        let queued = self.process(machine).and_then(|process| process.partitions.get(&key));
        if queued.is_some_and(|hosted| hosted.flush_queued) {
            self.task(machine, 0, Task::Flush(key));
        }
        Ok(())
    }

    /// Completes a flush that started before its partition was removed.
    fn flush_former(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let former = self.process(machine).and_then(|process| process.former.get_mut(&key));
        let plans = former.map(|hosted| std::mem::take(&mut hosted.flushing)).unwrap_or_default();
        match plans.iter().try_for_each(FlushPlan::run) {
            Err(error) if !error.is_transient() => self.disk_failed(machine, &error),
            _ => Ok(()),
        }
    }

    fn note_flush(
        &mut self,
        machine: usize,
        key: Key,
        plan: &FlushPlan,
        result: Result<(), DiskError>,
    ) -> Result<(), String> {
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        if let Err(error) = result {
            hosted.replica.log_mut().flush_failed(plan, &error);
            process.gate.lock().refused(&error);
            let waits = std::mem::take(&mut hosted.waits);
            self.fail_waits(machine, key, waits, ErrorCode::KAFKA_STORAGE_ERROR);
            if !error.is_transient() {
                return self.disk_failed(machine, &error);
            }
            // A full disk is not fatal, so retry later.
            self.task(machine, 50, Task::Flush(key));
            self.look_at_gate(machine);
            return Ok(());
        }
        let changed = hosted.replica.flushed(plan);
        if hosted.replica.is_follower() {
            let leader = hosted.replica.assignment().leader;
            self.task(machine, 0, Task::Fetch(leader));
        }
        self.react_to(machine, key, changed);
        Ok(())
    }

    /// Starts compacting one group of segments if enough is dirty.
    pub(super) fn compact(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let hasty = self.has(Mistake::CompactsUncommitted);
        let undecided = self.has(Mistake::CompactsUndecided);
        let (_, wall) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let log = hosted.replica.log();
        let stable = match (hasty, undecided) {
            (true, _) => Some(log.end()),
            (_, true) => Some(hosted.replica.high_watermark()),
            _ => hosted.replica.compactable(),
        };
        let run = stable.and_then(|stable| log.plan_compaction(RULES, stable, wall));
        let Some(mut run) = run else { return Ok(()) };
        let mut keys = KeyOffsets::new(KEY_BYTES);
        let worked = run.index(&mut keys, &|| false);
        match worked.and_then(|()| run.next_group(&keys, &|| false)) {
            Ok(compacted) => {
                hosted.compacted = compacted;
                let delay = self.random.u64(0..60);
                self.task(machine, delay, Task::TakeCompacted(key));
                Ok(())
            }
            Err(ReadError::Disk(error)) if error.is_transient() => Ok(()),
            Err(ReadError::Disk(error)) => self.disk_failed(machine, &error),
            Err(error) => Err(format!("{machine} cannot compact {}: {error}", key.1)),
        }
    }

    pub(super) fn take_compacted(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let of = &mut self.machines[machine];
        let Some(process) = &mut of.process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let Some(compacted): Option<Compacted> = hosted.compacted.take() else { return Ok(()) };
        match hosted.replica.log_mut().take_compacted(&compacted) {
            Ok(taken) => {
                if taken {
                    self.report.compacted += 1;
                    of.disk.look(|| self.checker.compacted(machine, key, hosted));
                }
                Ok(())
            }
            Err(storage::log::OpenError::Disk(error)) => self.disk_failed(machine, &error),
            Err(error) => Err(format!("{machine} cannot take over a segment: {error}")),
        }
    }
}
