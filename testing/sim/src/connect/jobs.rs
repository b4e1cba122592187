//! Connectors and tasks on a worker. Each reads a source from its committed position on, whenever the member lets it.

use connect_group::{Job, Work};

use super::configs::number;
use super::plan::pick;
use super::worker::Process;
use super::world::{Checked, WorkerEvent, World};

/// A job from its start on one worker until it has stopped.
#[derive(Debug)]
pub(super) struct Instance {
    pub(super) job: Job,
    /// Higher for one that was started later.
    pub(super) id: u64,
    pub(super) machine: usize,
    /// How far it has read its source.
    pub(super) position: u64,
    pub(super) is_stopping: bool,
}

impl World {
    pub(super) fn start_jobs(&mut self, process: &mut Process, jobs: Work) -> Checked {
        let machine = process.machine;
        self.trace(format_args!("worker {machine} starts {} jobs", jobs.len()));
        for job in jobs {
            self.report.starts += 1;
            let version = |offset| self.configs.version(offset, &job);
            if version(process.config_offset) < version(process.assigned_by) {
                return Err(format!("worker {machine} starts {job} with an outdated config"));
            }
            let number = number(&job);
            let position = self.checker.committed(number);
            let mut instance =
                Instance { job, id: self.next_id(), machine, position, is_stopping: false };
            self.checker.progress(number, &mut instance, false)?;
            if let Some(Instance { job, .. }) = process.jobs.insert(number, instance) {
                return Err(format!("worker {machine} starts {job}, which it runs already"));
            }
        }
        Ok(())
    }

    pub(super) fn stop_jobs(&mut self, process: &mut Process, jobs: Work) {
        self.trace(format_args!("worker {} stops {} jobs", process.machine, jobs.len()));
        let usual_ms = pick(&mut self.random, [300, 300, 5_000]);
        for job in jobs {
            if let Some(instance) = process.jobs.get_mut(&number(&job)) {
                instance.is_stopping = true;
            }
            let is_slow = self.random.u32(..1000) < self.plan.slow_stops;
            let after =
                self.random.u64(..if is_slow { 2 * self.plan.rebalance_ms() } else { usual_ms });
            self.at_worker(process, after, WorkerEvent::Stopped(job));
        }
    }

    /// A job commits a last time, if it may, and ends.
    pub(super) fn job_stopped(&mut self, process: &mut Process, job: &Job) -> Checked {
        if let Some(mut instance) = process.jobs.remove(&number(job))
            && process.member.may_run(process.now)
        {
            self.checker.progress(
                number(job),
                &mut instance,
                self.is_connected(process.machine),
            )?;
        }
        process.member.stopped(job);
        Ok(())
    }

    /// Jobs that are cut off from the broker still reach their sources, but commit nothing.
    pub(super) fn work(&mut self, process: &mut Process) -> Checked {
        let after = self.random.u64(100..700);
        self.at_worker(process, after, WorkerEvent::Work);
        self.check_one_leader(process)?;
        if !process.member.may_run(process.now) {
            return Ok(());
        }
        let commits = self.is_connected(process.machine) && self.random.u8(..4) == 0;
        for (number, instance) in &mut process.jobs {
            self.checker.progress(*number, instance, commits)?;
        }
        Ok(())
    }
}
