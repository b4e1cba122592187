//! Connection state, which determines eligibility for eviction.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use tokio::sync::Notify;

/// Waiting for all or part of a request.
const WAITING: u8 = 0;
const HANDLING: u8 = 1;
/// Writing a response.
const RESPONDING: u8 = 2;

/// Current activity of a connection.
#[derive(Clone, Debug)]
pub(crate) struct State {
    activity: Arc<AtomicU8>,
    /// Wakes the port when one of its connections begins to wait.
    idle: Arc<Notify>,
}

impl State {
    pub(crate) fn new(idle: Arc<Notify>) -> State {
        State { activity: Arc::new(AtomicU8::new(WAITING)), idle }
    }

    /// Returns whether closing the connection would leave no complete request unanswered.
    pub(crate) fn is_evictable(&self) -> bool {
        self.activity.load(Ordering::Relaxed) == WAITING
    }

    /// Marks the connection as handling a request until the guard is dropped.
    pub(crate) fn handling(&self) -> Guard {
        self.set(HANDLING);
        Guard { state: self.clone(), next: RESPONDING }
    }

    /// Marks the connection as waiting for the body until the guard is dropped.
    pub(crate) fn receiving(&self) -> Guard {
        self.set(WAITING);
        Guard { state: self.clone(), next: HANDLING }
    }

    /// Records that all output has been written.
    pub(crate) fn flushed(&self) {
        let relaxed = Ordering::Relaxed;
        if self.activity.compare_exchange(RESPONDING, WAITING, relaxed, relaxed).is_ok() {
            self.idle.notify_one();
        }
    }

    fn set(&self, state: u8) {
        self.activity.store(state, Ordering::Relaxed);
        if state == WAITING {
            self.idle.notify_one();
        }
    }
}

/// Ends the current activity on drop.
#[derive(Debug)]
pub(crate) struct Guard {
    state: State,
    next: u8,
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.state.set(self.next);
    }
}
