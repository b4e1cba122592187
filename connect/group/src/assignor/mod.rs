//! What the leader assigns.
//!
//! Under the cooperative protocols a job moves in two rounds: the leader revokes it, its worker stops it and joins again
//! without it, and the leader assigns it to another. Connectors and tasks are each balanced within one.
//!
//! What may be assigned follows from what the members say alone. The leader's memory only decides who gets a job that
//! nobody has, and when: a leader that has lost it assigns the jobs of a missing worker at once.

mod balance;
mod cooperative;

use std::collections::BTreeMap;

use crate::{Job, Protocol, Work};

/// A member as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Worker {
    /// A worker that restarts has another member id, and is recognised by this.
    pub url: String,
    /// What it says it has.
    pub owned: Work,
}

/// What changes for one worker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    pub assigned: Work,
    pub revoked: Work,
}

/// The result of one rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    /// In the order of the workers.
    pub changes: Vec<Change>,
    /// When the first delay for a missing worker is over; 0 if no job is held back.
    pub delay_ms: u32,
}

/// Assigns, and remembers the last round.
#[derive(Debug)]
pub struct Assignor {
    max_delay_ms: u32,
    /// The URL of the worker that has a job, or that it is held back for.
    owners: BTreeMap<Job, String>,
    /// Until when jobs are held back for the missing worker with this URL.
    missing: BTreeMap<String, u64>,
    #[cfg(feature = "planted")]
    pub(crate) planted: Option<crate::Planted>,
}

impl Assignor {
    /// `max_delay_ms` is `scheduled.rebalance.max.delay.ms`.
    pub fn new(max_delay_ms: u32) -> Assignor {
        Assignor {
            max_delay_ms,
            owners: BTreeMap::new(),
            missing: BTreeMap::new(),
            #[cfg(feature = "planted")]
            planted: None,
        }
    }

    /// Shares `configured` among the workers.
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

    /// Forgets the last round: another leader may assign the next.
    pub fn forget(&mut self) {
        self.owners.clear();
        self.missing.clear();
    }
}

/// The eager assignment: first the connectors, then the tasks, to each worker in turn.
fn round_robin(configured: &Work, workers: usize) -> Round {
    let change = |first| Change {
        assigned: configured.iter().skip(first).step_by(workers).cloned().collect(),
        revoked: Work::new(),
    };
    Round { changes: (0..workers).map(change).collect(), delay_ms: 0 }
}
