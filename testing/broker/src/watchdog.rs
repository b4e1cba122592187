//! Aborts the test binary when a test hangs, and reports the test's name.

use std::io::Write;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

/// Many times what any test takes on a busy machine.
const LIMIT: Duration = Duration::from_secs(600);

/// Watches until it is dropped.
#[derive(Debug)]
pub(crate) struct Watchdog {
    _alive: mpsc::Sender<()>,
}

impl Watchdog {
    pub(crate) fn start() -> Self {
        let test = thread::current().name().unwrap_or_default().to_owned();
        let (alive, dropped) = mpsc::channel();
        thread::spawn(move || {
            if dropped.recv_timeout(LIMIT) == Err(RecvTimeoutError::Timeout) {
                // The test harness would capture what `eprintln!` writes.
                let _ = writeln!(std::io::stderr(), "the test {test} still runs after {LIMIT:?}");
                std::process::abort();
            }
        });
        Self { _alive: alive }
    }
}
