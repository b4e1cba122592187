//! Tracks a running task's ownership, progress and memory.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use super::owner::{OnlyWorker, TaskOwner};
use super::progress::Progress;
use crate::settings::budget::Budget;

#[derive(Clone, Debug)]
pub(super) struct Supervision {
    pub(super) owner: Arc<dyn TaskOwner>,
    pub(super) progress: Arc<Progress>,
    pub(super) budget: Arc<Budget>,
    /// Never cleared once set.
    lost_ownership: Arc<AtomicBool>,
}

impl Supervision {
    pub(super) fn new(
        owner: Arc<dyn TaskOwner>,
        progress: Arc<Progress>,
        budget: Arc<Budget>,
    ) -> Supervision {
        Supervision { owner, progress, budget, lost_ownership: Arc::default() }
    }

    /// For a task that runs outside of a worker.
    pub(super) fn unsupervised(progress: Arc<Progress>) -> Supervision {
        Supervision::new(Arc::new(OnlyWorker), progress, Budget::new(usize::MAX))
    }

    fn may_run(&self) -> bool {
        !self.lost_ownership.load(Ordering::Relaxed) && self.owner.may_run()
    }

    /// Runs `work`, checking ownership on each wakeup and suspending while the task may not run.
    /// Returns `None` if the task was dropped.
    pub(super) async fn while_owned<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            let result = std::future::poll_fn(|context| {
                if self.may_run() {
                    work.as_mut().poll(context).map(Some)
                } else {
                    Poll::Ready(None)
                }
            })
            .await;
            if result.is_some() {
                return result;
            }
            if self.lost_ownership.load(Ordering::Relaxed) || !self.owner.resumes().await {
                self.lost_ownership.store(true, Ordering::Relaxed);
                return None;
            }
        }
    }

    /// Called before each poll, put, flush and commit, since the process may have paused after
    /// waking. Stays pending while the task may not run, so that [`Supervision::while_owned`]
    /// suspends it here.
    pub(super) async fn check_ownership(&self) {
        while !self.may_run() {
            tokio::task::yield_now().await;
        }
    }
}
