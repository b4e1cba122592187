//! Cancels the running statements of a session.

use std::mem;
use std::sync::Arc;

use parking_lot::Mutex;
use sql_scan::{Interrupt, Timeout};
use tokio_util::sync::CancellationToken;

/// Cancels the statements of a session from another task.
#[derive(Clone, Debug, Default)]
pub struct Canceller(Arc<Mutex<CancellationToken>>);

impl Canceller {
    /// Interrupts the statements that are running. Later ones are not affected.
    pub fn cancel(&self) {
        let running = mem::take(&mut *self.0.lock());
        running.cancel();
    }

    /// Returns the interrupt of a statement that starts now.
    pub(crate) fn start(&self, timeout: Option<Timeout>) -> Interrupt {
        Interrupt::new(self.0.lock().child_token(), timeout)
    }
}
