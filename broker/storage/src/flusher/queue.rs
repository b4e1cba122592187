//! A blocking queue of logs to flush.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use parking_lot::{Condvar, Mutex};

use super::{FlushTarget, SYNC_THREADS};

type Target = Arc<dyn FlushTarget>;

/// Holds each target at most once, so the number of partitions bounds its length.
#[derive(Default)]
pub(super) struct Queue {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    targets: VecDeque<Target>,
    /// The addresses of `targets`.
    queued: HashSet<usize>,
    /// The addresses of the targets that a thread is flushing.
    running: Vec<usize>,
    is_closed: bool,
}

fn address(target: &Target) -> usize {
    Arc::as_ptr(target).addr()
}

impl Queue {
    pub(super) fn extend(&self, targets: impl IntoIterator<Item = Target>) {
        let mut state = self.state.lock();
        let before = state.targets.len();
        for target in targets {
            if state.queued.insert(address(&target)) {
                state.targets.push_back(target);
            }
        }
        let added = state.targets.len() - before;
        drop(state);
        for _ in 0..added.min(SYNC_THREADS) {
            self.changed.notify_one();
        }
    }

    /// Puts a target ahead of all others, unless it is queued or running.
    pub(super) fn push_front(&self, target: Target) {
        let mut state = self.state.lock();
        if !state.running.contains(&address(&target)) && state.queued.insert(address(&target)) {
            state.targets.push_front(target);
            drop(state);
            self.changed.notify_one();
        }
    }

    /// Waits for targets and removes all. Returns `None` once the queue is closed and empty.
    pub(super) fn take_all(&self) -> Option<Vec<Target>> {
        self.wait_for(|state| {
            state.queued.clear();
            (!state.targets.is_empty()).then(|| state.targets.drain(..).collect())
        })
    }

    /// Waits for a target that no other thread is flushing, so that a slow file occupies only one.
    /// Returns `None` once the queue is closed and has no such target.
    pub(super) fn start_next(&self) -> Option<Target> {
        self.wait_for(|state| {
            let is_idle = |target: &Target| !state.running.contains(&address(target));
            let target = state.targets.remove(state.targets.iter().position(is_idle)?)?;
            state.queued.remove(&address(&target));
            state.running.push(address(&target));
            Some(target)
        })
    }

    /// Ends a flush. The caller must call [`Queue::start_next`] again, as the target may be queued.
    pub(super) fn finish(&self, target: &Target) {
        self.state.lock().running.retain(|running| *running != address(target));
    }

    pub(super) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_all();
    }

    fn wait_for<T>(&self, take: impl Fn(&mut State) -> Option<T>) -> Option<T> {
        let mut state = self.state.lock();
        loop {
            let taken = take(&mut state);
            if taken.is_some() || state.is_closed {
                return taken;
            }
            self.changed.wait(&mut state);
        }
    }
}
