//! Error tolerance and retry policy.

use std::time::Duration;

use backoff::Backoff;

use crate::api::config::Parsed;
use crate::definitions::connector as keys;

/// The configuration of error handling.
#[derive(Clone, Debug)]
pub struct ErrorPolicy {
    pub tolerate: bool,
    /// Total retry time for retriable errors. `None` is unlimited.
    pub retry_timeout: Option<Duration>,
    pub retry_delay_max: Duration,
    pub log: bool,
    pub log_details: bool,
}

/// Initial backoff, which doubles on each retry.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(300);

impl ErrorPolicy {
    pub fn new(config: &Parsed) -> ErrorPolicy {
        let millis = |key| config.int(key).and_then(|millis| u64::try_from(millis).ok());
        ErrorPolicy {
            tolerate: config.text(keys::ERRORS_TOLERANCE) == Some("all"),
            retry_timeout: millis(keys::ERRORS_RETRY_TIMEOUT).map(Duration::from_millis),
            retry_delay_max: Duration::from_millis(
                millis(keys::ERRORS_RETRY_DELAY_MAX_MS).unwrap_or(60_000),
            ),
            log: config.is_true(keys::ERRORS_LOG_ENABLE),
            log_details: config.is_true(keys::ERRORS_LOG_INCLUDE_MESSAGES),
        }
    }

    /// Returns the backoff after `failed` attempts over `elapsed`, or `None` once timed out.
    pub fn delay(&self, failed: u32, elapsed: Duration) -> Option<Duration> {
        let backoff = Backoff::new(FIRST_RETRY_DELAY, self.retry_delay_max);
        let delay = backoff.delay(failed.saturating_sub(1));
        let is_timed_out = self.retry_timeout.is_some_and(|timeout| elapsed + delay > timeout);
        (!is_timed_out).then_some(delay)
    }
}
