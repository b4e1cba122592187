//! Cooperative yielding between the records of a request.

use std::time::{Duration, Instant};

/// Maximum processing time between yields.
const DURATION: Duration = Duration::from_millis(2);

pub(crate) struct TimeSlice {
    started: Instant,
}

impl TimeSlice {
    pub(crate) fn new() -> TimeSlice {
        TimeSlice { started: Instant::now() }
    }

    pub(crate) async fn yield_if_expired(&mut self) {
        if self.started.elapsed() > DURATION {
            tokio::task::yield_now().await;
            self.started = Instant::now();
        }
    }
}
