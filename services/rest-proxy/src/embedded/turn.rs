//! Cooperative yielding between the records of a request.

use std::time::{Duration, Instant};

/// Maximum processing time between yields.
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
