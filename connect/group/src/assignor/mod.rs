//! The leader's assignment logic.
//!
//! Under the cooperative protocols, moving a job takes two rounds. The leader revokes it, its
//! worker stops it and rejoins, and the leader reassigns it. Connectors and tasks are each balanced
//! to within one.
//!
//! Only the members' reports determine which jobs are assignable. The leader's state affects only
//! where and when unowned jobs go. A leader without that state reassigns a missing worker's jobs
//! immediately.

mod balance;
mod cooperative;

use std::collections::BTreeMap;

use crate::{Job, Protocol, Work};

/// A member as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Worker {
    /// Identifies the worker across restarts, which change its member ID.
    pub url: String,
    /// The jobs that the worker reports owning.
    pub owned: Work,
}

/// The assignment change for one worker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    pub assigned: Work,
    pub revoked: Work,
}

/// The result of one rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    /// One change per worker, in input order.
    pub changes: Vec<Change>,
    /// Time until the first missing worker's delay expires, or 0 if no job is delayed.
    pub delay_ms: u32,
}

/// Computes assignments, keeping state from the previous round.
#[derive(Debug)]
pub struct Assignor {
    max_delay_ms: u32,
    /// URL of the worker that each job is assigned to or reserved for.
    owners: BTreeMap<Job, String>,
    /// End of the delay for each missing worker, by URL.
    missing: BTreeMap<String, u64>,
}

impl Assignor {
    /// Creates an assignor. `max_delay_ms` is `scheduled.rebalance.max.delay.ms`.
    pub fn new(max_delay_ms: u32) -> Assignor {
        Assignor { max_delay_ms, owners: BTreeMap::new(), missing: BTreeMap::new() }
    }

    /// Distributes `configured` among the workers.
    pub fn assign(
        &mut self,
        protocol: Protocol,
        configured: &Work,
        workers: &[Worker],
        now: u64,
    ) -> Round {
        let round = if protocol.is_cooperative() {
            self.assign_cooperatively(configured, workers, now)
        } else {
            self.missing.clear();
            round_robin(configured, workers.len())
        };
        self.owners.retain(|job, url| self.missing.contains_key(url) && configured.contains(job));
        for (worker, change) in workers.iter().zip(&round.changes) {
            let kept = worker.owned.difference(&change.revoked);
            let jobs = kept.filter(|_| protocol.is_cooperative()).chain(&change.assigned);
            self.owners.extend(jobs.map(|job| (job.clone(), worker.url.clone())));
        }
        round
    }

    /// Clears the previous round's state, since another leader may run the next.
    pub fn forget(&mut self) {
        self.owners.clear();
        self.missing.clear();
    }
}

/// Computes the eager assignment: connectors, then tasks, round-robin.
fn round_robin(configured: &Work, workers: usize) -> Round {
    let change = |first| Change {
        assigned: configured.iter().skip(first).step_by(workers).cloned().collect(),
        revoked: Work::new(),
    };
    Round { changes: (0..workers).map(change).collect(), delay_ms: 0 }
}
