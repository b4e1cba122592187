//! Flushes of partitions. One partition is flushed by one thread at a time, as `storage::Flusher` has it.

use std::sync::Arc;

use parking_lot::Mutex;
use protocol::ErrorCode;
use storage::DiskError;
use storage::log::FlushPlan;

use super::Mistake;
use super::event::Task;
use super::message::Key;
use super::world::World;
use crate::SimDisk;

/// A plan that has run.
type Ran = (FlushPlan, Result<(), DiskError>);

impl World {
    /// Queues a flush of everything that is appended until it begins.
    pub(super) fn request_flush(&mut self, machine: usize, key: Key) {
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        if !std::mem::replace(&mut hosted.flush_queued, true) {
            let delay = self.random.u64(0..2);
            self.task(machine, delay, Task::Flush(key));
        }
    }

    /// A flush begins: what is in the log now is on the disk when the disk has had its time, and not before.
    pub(super) fn flush(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let slow = self.machines[machine].sync_ms;
        let most = if self.has(Mistake::FlushesAtOnce) { 2 } else { 1 };
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        if hosted.flushing.len() >= most {
            // It begins when the other one has ended.
            return Ok(());
        }
        hosted.flush_queued = false;
        let plan = hosted.replica.log_mut().plan_flush();
        hosted.flushing.push(plan);
        let delay = self.random.u64(0..=slow);
        self.task(machine, delay, Task::Flushed(key));
        Ok(())
    }

    /// The disk has had its time.
    pub(super) fn flushed(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let retries = self.has(Mistake::FailedSyncRetried);
        let disk = self.machines[machine].disk.clone();
        let Some(process) = self.process(machine) else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else {
            return self.flush_former(machine, key);
        };
        let mut plans = std::mem::take(&mut hosted.flushing).into_iter();
        let ran = match (plans.next(), plans.next()) {
            (Some(plan), Some(other)) => run_at_once(&disk, plan, other),
            (Some(plan), None) if retries => {
                let result = plan.run_at_once().or_else(|_| plan.run_at_once());
                vec![(plan, result)]
            }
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

    /// A flush began before its partition left.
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
            // A full disk is not the end; it is asked again when there is something to do.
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
}

/// [`Mistake::FlushesAtOnce`]: runs `other` in the middle of `plan`, where that gives a file another name. Gives both in the order in
/// which they end.
fn run_at_once(disk: &SimDisk, plan: FlushPlan, other: FlushPlan) -> Vec<Ran> {
    let run = |plan: FlushPlan| {
        let result = plan.run_at_once();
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
