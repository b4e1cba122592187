//! The buffer memory budget shared by a worker's tasks.
//!
//! Tasks never wait for each other. Each may use a fraction of the free memory, and beyond that
//! waits only for its own records. A stuck task thus cannot starve others or cause a deadlock.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// Minimum allowance, even when the budget is exhausted.
pub(crate) const MIN_SHARE_BYTES: usize = 64 << 10;

/// A producer's allowance adapts to the budget, so it may take a large share.
const PRODUCER_DIVISOR: usize = 2;

/// A consumer needs only a few fetches ahead.
const CONSUMER_DIVISOR: usize = 8;

#[derive(Debug)]
pub(crate) struct Budget {
    total: usize,
    held: AtomicUsize,
    tasks: AtomicUsize,
}

impl Budget {
    pub(crate) fn new(total: usize) -> Arc<Budget> {
        Arc::new(Budget { total, held: AtomicUsize::new(0), tasks: AtomicUsize::new(0) })
    }

    pub(crate) fn held(&self) -> usize {
        self.held.load(Relaxed)
    }

    pub(crate) fn share(self: &Arc<Self>) -> Share {
        self.tasks.fetch_add(1, Relaxed);
        Share { budget: Arc::clone(self), held: 0 }
    }
}

/// One task's memory usage, released on drop.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Arc<Budget>,
    held: usize,
}

impl Share {
    #[cfg(test)]
    pub(crate) fn held(&self) -> usize {
        self.held
    }

    /// Sets the task's current usage.
    pub(crate) fn hold(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.held, bytes);
        match bytes.checked_sub(before) {
            Some(increase) => self.budget.held.fetch_add(increase, Relaxed),
            None => self.budget.held.fetch_sub(before - bytes, Relaxed),
        };
    }

    /// The bytes that the task's producer may hold now.
    pub(crate) fn for_producer(&self) -> usize {
        self.allowance(PRODUCER_DIVISOR)
    }

    /// The bytes that the task's consumer may hold now.
    pub(crate) fn for_consumer(&self) -> usize {
        self.allowance(CONSUMER_DIVISOR)
    }

    fn allowance(&self, divisor: usize) -> usize {
        let Budget { total, tasks, .. } = &*self.budget;
        let free = total.saturating_sub(self.budget.held().saturating_sub(self.held));
        let fair_share = total / tasks.load(Relaxed).max(1);
        (free / divisor).min(fair_share).max(MIN_SHARE_BYTES)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.hold(0);
        self.budget.tasks.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOTAL: usize = 256 << 20;

    #[test]
    fn stuck_task_does_not_starve_a_hundred_others() {
        let budget = Budget::new(TOTAL);
        let mut stuck = budget.share();
        stuck.hold(stuck.for_producer());
        let mut others: Vec<Share> = (0..100).map(|_| budget.share()).collect();
        for _ in 0..1000 {
            // Each gets acknowledgements, and sends as much as it may.
            others.iter_mut().for_each(|share| share.hold(share.for_producer()));
            assert!(budget.held() <= TOTAL + others.len() * MIN_SHARE_BYTES);
        }
        assert!(others.iter().all(|share| share.held() >= MIN_SHARE_BYTES));
        drop(stuck);
        others.iter_mut().for_each(|share| share.hold(share.for_producer()));
        assert!(others.iter().all(|share| share.held() > TOTAL / 200));
    }

    #[test]
    fn task_churn_respects_budget_and_releases_everything() {
        for seed in 0..20 {
            let mut random = fastrand::Rng::with_seed(seed);
            let budget = Budget::new(TOTAL);
            let mut shares = Vec::new();
            for _ in 0..2000 {
                if shares.len() == 100 {
                    shares.swap_remove(random.usize(..100));
                }
                let mut share = budget.share();
                share.hold(if random.bool() { share.for_producer() } else { share.for_consumer() });
                shares.push(share);
                assert!(budget.held() <= TOTAL + shares.len() * MIN_SHARE_BYTES, "seed {seed}");
            }
            drop(shares);
            assert_eq!(budget.held(), 0, "seed {seed}");
        }
    }
}
