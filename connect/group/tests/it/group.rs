//! Simulated workers that apply assignments immediately.

use connect_group::assignor::{Assignor, Round, Worker};
use connect_group::{Protocol, Work};

pub(crate) const DELAY_MS: u32 = 1_000;

pub(crate) struct Group {
    pub(crate) assignor: Assignor,
    pub(crate) configured: Work,
    pub(crate) workers: Vec<Worker>,
    pub(crate) now: u64,
}

impl Group {
    pub(crate) fn new(configured: Work, workers: usize) -> Group {
        let mut group =
            Group { assignor: Assignor::new(DELAY_MS), configured, workers: Vec::new(), now: 0 };
        (0..workers).for_each(|index| group.join(&format!("w{index}")));
        group.round();
        group
    }

    pub(crate) fn join(&mut self, url: &str) {
        self.workers.push(Worker { url: url.to_owned(), owned: Work::new() });
    }

    /// Runs one rebalance, asserting that no job is assigned twice or while owned.
    pub(crate) fn round(&mut self) -> Round {
        let round =
            self.assignor.assign(Protocol::Sessioned, &self.configured, &self.workers, self.now);
        let mut taken: Work = self.workers.iter().flat_map(|w| w.owned.iter().cloned()).collect();
        for (worker, change) in self.workers.iter_mut().zip(&round.changes) {
            assert!(change.revoked.is_subset(&worker.owned));
            worker.owned.retain(|job| !change.revoked.contains(job));
            for job in &change.assigned {
                assert!(self.configured.contains(job), "{job} is deleted");
                assert!(taken.insert(job.clone()), "{job} is assigned twice");
                worker.owned.insert(job.clone());
            }
        }
        round
    }

    pub(crate) fn counts(&self, tasks: bool) -> Vec<usize> {
        let count = |w: &Worker| w.owned.iter().filter(|job| job.is_task() == tasks).count();
        self.workers.iter().map(count).collect()
    }

    /// Asserts that every job runs once and that the assignment is balanced and stable.
    pub(crate) fn assert_done(&mut self) {
        let mut all: Vec<_> = self.workers.iter().flat_map(|worker| &worker.owned).collect();
        all.sort();
        assert!(all.into_iter().eq(&self.configured), "not everything runs once");
        for counts in [self.counts(false), self.counts(true)] {
            assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1, "{counts:?}");
        }
        let round = self.round();
        assert_eq!((assigned(&round), revoked(&round), round.delay_ms), (0, 0, 0));
    }
}

pub(crate) fn assigned(round: &Round) -> usize {
    round.changes.iter().map(|change| change.assigned.len()).sum()
}

pub(crate) fn revoked(round: &Round) -> usize {
    round.changes.iter().map(|change| change.revoked.len()).sum()
}
