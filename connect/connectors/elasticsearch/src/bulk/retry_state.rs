//! Retry backoff of a lane.

use std::time::{Duration, Instant};

use backoff::Backoff;

const MIN_BACKOFF: Duration = Duration::from_millis(10);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// Consecutive request failures.
#[derive(Debug)]
pub(super) struct RetryState {
    pub(super) since: Instant,
    pub(super) reason: String,
    pub(super) failures: u32,
    pub(super) retry_at: Instant,
}

impl RetryState {
    /// Records another failure. The delay starts at `backoff` and doubles.
    pub(super) fn after(
        previous: Option<RetryState>,
        reason: String,
        now: Instant,
        backoff: Duration,
    ) -> RetryState {
        let (since, failures) =
            previous.map_or((now, 0), |previous| (previous.since, previous.failures));
        let initial = backoff.max(MIN_BACKOFF);
        let wait = Backoff::new(initial, MAX_BACKOFF.max(initial)).delay(failures);
        RetryState { since, reason, failures: failures.saturating_add(1), retry_at: now + wait }
    }
}
