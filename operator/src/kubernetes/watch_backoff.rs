//! Backoff after a failed watch.
//!
//! [`kube::runtime::watcher::DefaultBackoff`] grows to 30 seconds and pauses *all* of a
//! controller's watches. After an API server outage, each watch in turn fails once or twice more
//! ("too old resource version"), delaying events for minutes. The shorter backoff adds negligible
//! load.

use std::time::Duration;

use backoff::{Backoff, jitter};

const MIN: Duration = Duration::from_millis(250);
const MAX: Duration = Duration::from_secs(2);

/// Doubles from [`MIN`] to [`MAX`] while watches fail, with up to a quarter of jitter.
#[derive(Debug)]
pub(crate) struct WatchBackoff(Backoff);

impl Default for WatchBackoff {
    fn default() -> Self {
        Self(Backoff::new(MIN, MAX))
    }
}

impl Iterator for WatchBackoff {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        Some(jitter(self.0.next_delay(), 1.0..1.25))
    }
}

impl kube::runtime::utils::Backoff for WatchBackoff {
    fn reset(&mut self) {
        self.0.reset();
    }
}

#[cfg(test)]
mod tests {
    use kube::runtime::utils::Backoff as _;

    use super::*;

    #[test]
    fn backoff_is_capped_and_never_exhausted() {
        let mut backoff = WatchBackoff::default();
        let waits: Vec<Duration> = backoff.by_ref().take(1_000).collect();
        assert!(waits[0] < Duration::from_millis(313), "{:?}", waits[0]);
        assert!(waits.iter().all(|wait| *wait <= MAX + MAX / 4));
        assert!(waits[999] >= MAX);
        backoff.reset();
        assert!(backoff.next().is_some_and(|wait| wait < Duration::from_millis(313)));
    }
}
