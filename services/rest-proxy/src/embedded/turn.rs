//! Lets other requests have the thread between the records of one.

use std::time::{Duration, Instant};

/// How long schemas are applied without a pause.
const LENGTH: Duration = Duration::from_millis(2);

pub(crate) struct Turn {
    began: Instant,
}

impl Turn {
    pub(crate) fn new() -> Turn {
        Turn { began: Instant::now() }
    }

    pub(crate) async fn pause_if_over(&mut self) {
        if self.began.elapsed() > LENGTH {
            tokio::task::yield_now().await;
            self.began = Instant::now();
        }
    }
}
