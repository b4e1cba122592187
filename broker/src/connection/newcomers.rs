//! [`Newcomers`]: the connections of one listener that have not finished their handshake and login.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// Maximum unauthenticated connections. Further ones wait in the backlog.
const MAX_NEWCOMERS: usize = 2_048;
/// Combined timeout for the TLS handshake and authentication.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Age at which the oldest is evicted when full, so silent connections cannot block new ones.
const CROWDED_TIMEOUT: Duration = Duration::from_secs(3);

/// Unauthenticated connections in arrival order, with their cancellation tokens.
#[derive(Debug, Default)]
pub(crate) struct Newcomers(Mutex<BTreeMap<(Instant, u64), CancellationToken>>);

/// One of [`Newcomers`], until it is dropped.
#[derive(Debug)]
pub(crate) struct Newcomer {
    /// The authentication deadline.
    pub(crate) deadline: Instant,
    of: Arc<Newcomers>,
    key: (Instant, u64),
}

impl Newcomers {
    /// Counts a connection. Connections of one listener have different numbers.
    pub(crate) fn add(
        self: &Arc<Self>,
        number: u64,
        close: CancellationToken,
        now: Instant,
    ) -> Newcomer {
        self.0.lock().insert((now, number), close);
        Newcomer { deadline: now + LOGIN_TIMEOUT, of: Arc::clone(self), key: (now, number) }
    }

    /// Returns whether there is capacity, evicting the oldest connection if it has timed out.
    pub(crate) fn free_space(&self, now: Instant) -> bool {
        let mut all = self.0.lock();
        if all.len() >= MAX_NEWCOMERS
            && let Some(oldest) = all.first_entry()
            && oldest.key().0 + CROWDED_TIMEOUT <= now
        {
            oldest.remove().cancel();
        }
        all.len() < MAX_NEWCOMERS
    }
}

impl Drop for Newcomer {
    fn drop(&mut self) {
        self.of.0.lock().remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evicts_oldest_after_timeout_when_full() {
        let (newcomers, now) = (Arc::new(Newcomers::default()), Instant::now());
        let tokens: Vec<_> = (0..MAX_NEWCOMERS).map(|_| CancellationToken::new()).collect();
        let add =
            |(number, token): (u64, &CancellationToken)| newcomers.add(number, token.clone(), now);
        let all: Vec<_> = (0..).zip(&tokens).map(add).collect();
        assert!(!newcomers.free_space(now));
        assert!(newcomers.free_space(now + CROWDED_TIMEOUT));
        assert!(newcomers.free_space(now + CROWDED_TIMEOUT));
        assert!(tokens[0].is_cancelled() && !tokens[1].is_cancelled());
        drop(all);
        assert!(newcomers.0.lock().is_empty());
    }
}
