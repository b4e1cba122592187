//! The bytes that the buffers of all tasks of a worker share.
//!
//! No task ever waits for another one. Each may hold a part of what the others leave free, and above that it waits for its own
//! records alone. So a task that is stuck leaves room, and nothing can deadlock.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// What a task may hold also when the budget is used up.
pub(super) const MIN_SHARE_BYTES: usize = 64 << 10;

/// The allowance of a producer follows the budget, so it may have a large part of what is free.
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

    /// The bytes that all tasks hold now.
    pub(crate) fn held(&self) -> usize {
        self.held.load(Relaxed)
    }

    /// The share of one more task.
    pub(super) fn share(self: &Arc<Self>) -> Share {
        self.tasks.fetch_add(1, Relaxed);
        Share { budget: Arc::clone(self), held: 0 }
    }
}

/// What one task holds. Dropping it returns that to the budget.
#[derive(Debug)]
pub(super) struct Share {
    budget: Arc<Budget>,
    held: usize,
}

impl Share {
    pub(super) fn held(&self) -> usize {
        self.held
    }

    /// From now on the task holds so many bytes.
    pub(super) fn hold(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.held, bytes);
        match bytes.checked_sub(before) {
            Some(more) => self.budget.held.fetch_add(more, Relaxed),
            None => self.budget.held.fetch_sub(before - bytes, Relaxed),
        };
    }

    /// The bytes that the task's producer may hold now.
    pub(super) fn for_producer(&self) -> usize {
        self.allowance(PRODUCER_DIVISOR)
    }

    /// The bytes that the task's consumer may hold now.
    pub(super) fn for_consumer(&self) -> usize {
        self.allowance(CONSUMER_DIVISOR)
    }

    fn allowance(&self, divisor: usize) -> usize {
        let Budget { total, tasks, .. } = &*self.budget;
        let free = total.saturating_sub(self.budget.held().saturating_sub(self.held));
        let equal_part = total / tasks.load(Relaxed).max(1);
        (free / divisor).min(equal_part).max(MIN_SHARE_BYTES)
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
    fn a_task_that_was_stuck_first_leaves_room_for_a_hundred_others() {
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
    fn tasks_that_come_and_go_stay_within_the_budget_and_return_everything() {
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
