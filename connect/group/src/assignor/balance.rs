//! Balances jobs of one kind to within one per worker, with minimal moves, and spreads each
//! connector's tasks.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use planted_bugs::planted;

use super::Change;
use crate::Job;

type ByConnector<'a> = BTreeMap<&'a str, Vec<&'a Job>>;

#[derive(Clone, Default)]
struct Load<'a> {
    running: ByConnector<'a>,
    /// Jobs that the worker will start.
    assigned: ByConnector<'a>,
    revoked: Vec<&'a Job>,
    /// Number of jobs in `running` and `assigned`.
    count: usize,
}

impl<'a> Load<'a> {
    fn count_of(&self, connector: &str) -> usize {
        let count = |jobs: &ByConnector<'a>| jobs.get(connector).map_or(0, Vec::len);
        count(&self.running) + count(&self.assigned)
    }

    fn assign(&mut self, job: &'a Job) {
        self.assigned.entry(job.connector()).or_default().push(job);
        self.count += 1;
    }
}

pub(super) struct Balance<'a> {
    loads: Vec<Load<'a>>,
    free: Vec<&'a Job>,
    /// Total number of jobs, including those not assignable until the next round.
    total: usize,
}

impl<'a> Balance<'a> {
    pub(super) fn new(workers: usize) -> Self {
        Balance { loads: vec![Load::default(); workers], free: Vec::new(), total: 0 }
    }

    pub(super) fn add_running(&mut self, job: &'a Job, worker: usize) {
        if let Some(load) = self.loads.get_mut(worker) {
            load.running.entry(job.connector()).or_default().push(job);
            load.count += 1;
            self.total += 1;
        }
    }

    /// Adds an unassigned job that `worker` previously owned.
    pub(super) fn add_returning(&mut self, job: &'a Job, worker: usize) {
        if let Some(load) = self.loads.get_mut(worker) {
            load.assign(job);
            self.total += 1;
        }
    }

    pub(super) fn add_free(&mut self, job: &'a Job) {
        self.free.push(job);
        self.total += 1;
    }

    pub(super) fn add_for_next_round(&mut self) {
        self.total += 1;
    }

    /// Returns the base share per worker and the number of workers that get one more.
    fn share(&self) -> (usize, usize) {
        let workers = self.loads.len().max(1);
        (self.total / workers, self.total % workers)
    }

    /// Removes jobs above each worker's share, unstarted ones first.
    pub(super) fn take_excess(&mut self) {
        let (share, remainder) = self.share();
        let mut loads: Vec<&mut Load<'a>> = self.loads.iter_mut().collect();
        // The most loaded workers get the larger shares.
        loads.sort_by_cached_key(|load| {
            Reverse((load.running.values().map(Vec::len).sum::<usize>(), load.count))
        });
        let mut extra_slots = remainder;
        let mut taken = BTreeMap::new();
        for load in loads {
            let gets_extra = load.count > share && extra_slots > 0;
            extra_slots -= usize::from(gets_extra);
            let excess = load.count.saturating_sub(share + usize::from(gets_extra));
            let freed = take_jobs(&mut load.assigned, excess, &mut taken);
            load.revoked = take_jobs(&mut load.running, excess - freed.len(), &mut taken);
            load.count -= excess;
            self.free.extend(freed);
            planted!(AssignWhileRevoking, self.free.extend(&load.revoked));
        }
    }

    /// Assigns each free job to the worker with capacity that has the fewest jobs of the same
    /// connector. Records all assignments in `changes`.
    pub(super) fn finish(mut self, changes: &mut [Change]) {
        let (share, remainder) = self.share();
        let mut extra_count = self.loads.iter().filter(|load| load.count > share).count();
        self.free.sort_unstable();
        for job in self.free {
            let limit = share + usize::from(extra_count < remainder);
            let with_capacity = self.loads.iter_mut().filter(|load| load.count < limit);
            let target =
                with_capacity.min_by_key(|load| (load.count_of(job.connector()), load.count));
            if let Some(load) = target {
                load.assign(job);
                extra_count += usize::from(load.count > share);
            }
        }
        for (load, change) in self.loads.into_iter().zip(changes) {
            change.assigned.extend(load.assigned.into_values().flatten().cloned());
            change.revoked.extend(load.revoked.into_iter().cloned());
        }
    }
}

/// Removes up to `count` jobs, preferring the connector with the most jobs here and the fewest
/// `taken` overall.
fn take_jobs<'a>(
    jobs: &mut ByConnector<'a>,
    count: usize,
    taken: &mut BTreeMap<&'a str, usize>,
) -> Vec<&'a Job> {
    let priority = |local: usize, taken: usize| local.cast_signed() - taken.cast_signed();
    let entry = |(connector, jobs): (&&'a str, &Vec<&Job>)| {
        (priority(jobs.len(), taken.get(connector).copied().unwrap_or(0)), *connector)
    };
    let mut connectors: BinaryHeap<_> = jobs.iter().map(entry).collect();
    let mut result = Vec::new();
    while result.len() < count
        && let Some((_, connector)) = connectors.pop()
    {
        let Some(local) = jobs.get_mut(connector) else { continue };
        let Some(job) = local.pop() else { continue };
        result.push(job);
        let taken = taken.entry(connector).or_default();
        *taken += 1;
        connectors.push((priority(local.len(), *taken), connector));
    }
    result
}
