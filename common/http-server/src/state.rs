//! Connection state, which determines eligibility for eviction.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use tokio::sync::Notify;

/// Waiting for all or part of a request.
const WAITING: u8 = 0;
const HANDLING: u8 = 1;
/// Writing a response.
const ANSWERING: u8 = 2;

/// Current activity of a connection.
#[derive(Clone, Debug)]
pub(crate) struct State {
    now: Arc<AtomicU8>,
    /// Wakes the port when one of its connections begins to wait.
    waits: Arc<Notify>,
}

impl State {
    pub(crate) fn new(waits: Arc<Notify>) -> State {
        State { now: Arc::new(AtomicU8::new(WAITING)), waits }
    }

    /// Returns whether closing the connection would leave no complete request unanswered.
    pub(crate) fn may_close(&self) -> bool {
        self.now.load(Ordering::Relaxed) == WAITING
    }

    /// Marks the connection as handling a request until the guard is dropped.
    pub(crate) fn handling(&self) -> Guard {
        self.set(HANDLING);
        Guard { state: self.clone(), next: ANSWERING }
    }

    /// Marks the connection as waiting for the body until the guard is dropped.
    pub(crate) fn receiving(&self) -> Guard {
        self.set(WAITING);
        Guard { state: self.clone(), next: HANDLING }
    }

    /// Records that all output has been written.
    pub(crate) fn flushed(&self) {
        let relaxed = Ordering::Relaxed;
        if self.now.compare_exchange(ANSWERING, WAITING, relaxed, relaxed).is_ok() {
            self.waits.notify_one();
        }
    }

    fn set(&self, state: u8) {
        self.now.store(state, Ordering::Relaxed);
        if state == WAITING {
            self.waits.notify_one();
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
