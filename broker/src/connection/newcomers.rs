//! [`Newcomers`]: the connections of one listener that have not finished their handshake and login.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// So many at once. Further connections wait in the system's queue.
const MAX_NEWCOMERS: usize = 2_048;
/// The time for the handshake and the login together.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// While others wait, the oldest one is closed after this time: connections that stay silent must not keep everybody out.
const CROWDED_TIMEOUT: Duration = Duration::from_secs(3);

/// By the order of their arrival, each with its time and with what closes it.
#[derive(Debug, Default)]
pub(crate) struct Newcomers(Mutex<BTreeMap<(Instant, u64), CancellationToken>>);

/// One of [`Newcomers`], until it is dropped.
#[derive(Debug)]
pub(crate) struct Newcomer {
    /// When its connection ends unless it has logged in.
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

    /// Whether there is room for another one. Closes the oldest one if that makes room.
    pub(crate) fn make_room(&self, now: Instant) -> bool {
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
    fn the_oldest_one_makes_room_once_it_has_had_its_time() {
        let (newcomers, now) = (Arc::new(Newcomers::default()), Instant::now());
        let tokens: Vec<_> = (0..MAX_NEWCOMERS).map(|_| CancellationToken::new()).collect();
        let add =
            |(number, token): (u64, &CancellationToken)| newcomers.add(number, token.clone(), now);
        let all: Vec<_> = (0..).zip(&tokens).map(add).collect();
        assert!(!newcomers.make_room(now));
        assert!(newcomers.make_room(now + CROWDED_TIMEOUT));
        assert!(newcomers.make_room(now + CROWDED_TIMEOUT));
        assert!(tokens[0].is_cancelled() && !tokens[1].is_cancelled());
        drop(all);
        assert!(newcomers.0.lock().is_empty());
    }
}
