//! Worker faults: kills, freezes, lost volumes and replacement.

use std::cell::Cell;
use std::rc::Rc;

use futures_util::future::LocalBoxFuture;
use streams::MemoryStores;

use super::worker::{Volume, Worker};
use super::world::World;
use super::{Bug, Moment, Stage};

const MAX_WORKERS: usize = 3;
/// One timeout is shorter than some freezes, and the other is longer than all.
const TRANSACTION_TIMEOUTS_MS: [i32; 2] = [2_000, 4_000];
const MAX_FREEZE_MS: u64 = 3_000;
/// Maximum delay from the start of a stage to a fault within it.
const MAX_DELAY_MS: u64 = 60;
/// Maximum interval between compactions.
const COMPACTION_MS: u64 = 2_000;

pub(super) struct Process {
    pub(super) worker: Rc<Worker>,
    pub(super) life: LocalBoxFuture<'static, String>,
    pub(super) frozen_until: u64,
    /// Time of the scheduled fault, which is skipped if the stage finishes first.
    due: Option<(u64, Stage)>,
}

impl World {
    pub(super) fn new_worker(&self, volume: Volume, transaction_timeout_ms: i32) -> Worker {
        let shared = Rc::clone(&self.shared);
        let is_old = shared.setup.is_mixed && shared.one_in(2);
        shared.report.borrow_mut().old_workers += u32::from(is_old);
        Worker { shared, volume, is_old, transaction_timeout_ms, point: Cell::new(None) }
    }

    /// Starts a worker, usually on the volume of the last killed worker.
    pub(super) fn start_worker(&mut self, transaction_timeout_ms: i32) {
        let (count, now) = (self.volumes.len() as u64, self.shared.brokers.now());
        let at =
            if self.shared.one_in(5) { self.shared.draw(0..count + 1) } else { count.max(1) - 1 };
        let volume = match at < count {
            true => self.volumes.remove(at as usize),
            false => Volume::new(format!("worker-{now}").into()),
        };
        self.shared.brokers.say(|| format!("{} starts", volume.name));
        let worker = Rc::new(self.new_worker(volume, transaction_timeout_ms));
        let life = Box::pin(Rc::clone(&worker).live());
        self.processes.push(Process { worker, life, frozen_until: 0, due: None });
    }

    /// Injects faults after each round of the workers.
    pub(super) fn hurt_workers(&mut self) {
        let now = self.shared.brokers.now();
        for index in (0..self.processes.len()).rev() {
            if let Some(point) = self.fault_at(index, now) {
                self.hurt(index, point, now);
            }
        }
        let is_missing = self.processes.iter().all(|process| process.frozen_until > now);
        let scales_up = !self.shared.setup.is_mixed && self.shared.one_in(4_000);
        if (is_missing || scales_up) && now >= self.next_start && self.processes.len() < MAX_WORKERS
        {
            self.start_worker(TRANSACTION_TIMEOUTS_MS[self.shared.draw(0..2) as usize]);
        }
    }

    /// Favours rare stages and points that have had no fault in this run.
    fn fault_at(&mut self, index: usize, now: u64) -> Option<(Stage, Moment)> {
        let (process, shared) = (&mut self.processes[index], &self.shared);
        let Some((stage, moment)) = process.worker.point.take() else {
            return process.due.take_if(|(at, _)| *at <= now).map(|(_, of)| (of, Moment::During));
        };
        let is_drawn = |moment| {
            if shared.setup.bug.and_then(Bug::point) == Some((stage, moment)) {
                return shared.one_in(2);
            }
            let odds = match stage {
                Stage::Repair | Stage::Claims => 12,
                Stage::Changelogs if moment == Moment::During => 8,
                Stage::Fetch => 200,
                _ => 20,
            };
            let is_known = shared.report.borrow().points.contains(&(stage, moment));
            shared.one_in(if is_known { 2 * odds } else { odds })
        };
        let is_during = moment == Moment::Before && is_drawn(Moment::During);
        process.due = is_during.then(|| (now + shared.draw(1..MAX_DELAY_MS), stage));
        is_drawn(moment).then_some((stage, moment))
    }

    /// Returns the delay between a kill and the next worker's start.
    fn pause_ms(&self) -> u64 {
        match &self.shared.setup {
            // A release 0.1 worker requires that no writes arrive after it has read a changelog's
            // end.
            setup if setup.is_mixed => 200,
            setup if setup.has(Bug::CompactsUnfinished) => COMPACTION_MS,
            setup if setup.has_transactions() && self.shared.one_in(6) => COMPACTION_MS,
            _ => self.shared.draw(0..100),
        }
    }

    fn hurt(&mut self, index: usize, point: (Stage, Moment), now: u64) {
        let shared = Rc::clone(&self.shared);
        let (process, mut report) = (&mut self.processes[index], shared.report.borrow_mut());
        let mut volume = process.worker.volume.clone();
        report.points.insert(point);
        if !shared.setup.is_mixed && shared.one_in(3) {
            let until = now + shared.draw(100..MAX_FREEZE_MS);
            shared.brokers.say(|| format!("{} is frozen at {point:?} until {until}", volume.name));
            (process.frozen_until, process.due) = (until, None);
            report.freezes += 1;
            return;
        }
        let loss = shared.draw(0..10);
        shared.brokers.say(|| format!("{} is killed at {point:?}", volume.name));
        self.processes.remove(index);
        report.kills += 1;
        self.next_start = now + self.pause_ms();
        if loss < 4 {
            shared.brokers.say(|| format!("{} loses its state", volume.name));
            volume.stores = MemoryStores::new();
            report.lost_volumes += 1;
        }
        // Without its name, the worker cannot end its previous session and transaction.
        if loss > 0 {
            self.volumes.push(volume);
        }
    }
}
