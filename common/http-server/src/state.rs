//! Which connections may be closed to make room for another one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use tokio::sync::Notify;

/// It waits for a request, or for the rest of one.
const WAITING: u8 = 0;
const HANDLING: u8 = 1;
/// The answer is known, and not all of it is written.
const ANSWERING: u8 = 2;

/// What a connection is doing.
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

    /// Whether closing the connection takes an answer from nobody who has sent a whole request.
    pub(crate) fn may_close(&self) -> bool {
        self.now.load(Ordering::Relaxed) == WAITING
    }

    /// A request is handled until the guard goes; then its answer is written.
    pub(crate) fn handling(&self) -> Guard {
        self.set(HANDLING);
        Guard { state: self.clone(), next: ANSWERING }
    }

    /// The rest of the request is waited for until the guard goes.
    pub(crate) fn receiving(&self) -> Guard {
        self.set(WAITING);
        Guard { state: self.clone(), next: HANDLING }
    }

    /// Everything that was to be written is written.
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

/// Ends what a connection is doing.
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
