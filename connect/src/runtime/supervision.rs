//! What the worker watches of a running task: whether it may run, how far it has come, and what it holds in memory.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use super::budget::Budget;
use super::owner::{OnlyWorker, TaskOwner};
use super::progress::Progress;

/// Of one run of a task.
#[derive(Clone, Debug)]
pub(super) struct Supervision {
    pub(super) owner: Arc<dyn TaskOwner>,
    pub(super) progress: Arc<Progress>,
    pub(super) budget: Arc<Budget>,
    /// Stays set, whatever the owner answers later.
    is_disowned: Arc<AtomicBool>,
}

impl Supervision {
    pub(super) fn new(
        owner: Arc<dyn TaskOwner>,
        progress: Arc<Progress>,
        budget: Arc<Budget>,
    ) -> Supervision {
        Supervision { owner, progress, budget, is_disowned: Arc::default() }
    }

    /// For a task that runs outside of a worker.
    pub(super) fn alone(progress: Arc<Progress>) -> Supervision {
        Supervision::new(Arc::new(OnlyWorker), progress, Budget::new(usize::MAX))
    }

    fn may_run(&self) -> bool {
        !self.is_disowned.load(Ordering::Relaxed) && self.owner.may_run()
    }

    /// Runs `work`, and asks the owner each time that it wakes. It is suspended while the task may not run. `None` if it was dropped
    /// because the task will not go on.
    pub(super) async fn while_owned<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            let ended = std::future::poll_fn(|context| {
                if self.may_run() {
                    work.as_mut().poll(context).map(Some)
                } else {
                    Poll::Ready(None)
                }
            })
            .await;
            if ended.is_some() {
                return ended;
            }
            if self.is_disowned.load(Ordering::Relaxed) || !self.owner.resumes().await {
                self.is_disowned.store(true, Ordering::Relaxed);
                return None;
            }
        }
    }

    /// Comes before each poll, put, flush and commit: the process may have been paused since the task woke. It does not return while
    /// the task may not run, so that [`Supervision::while_owned`] suspends the task here.
    pub(super) async fn check_ownership(&self) {
        while !self.may_run() {
            tokio::task::yield_now().await;
        }
    }
}
