//! How much of its configured size the cache may use.
//!
//! The steps behind the cache run when it is flushed, within a transaction. If they are slow, a full cache outlasts the transaction's
//! timeout, and would do so again in each session.

use std::time::{Duration, Instant};

/// A flush may take so long.
const LONGEST_FLUSH: Duration = Duration::from_secs(2);
/// After so long without a slow flush the cache is doubled.
const RECOVERY: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct CacheLimit {
    halvings: u32,
    changed: Option<Instant>,
}

impl CacheLimit {
    /// A slow flush halves the cache until one would have been quick.
    pub(super) fn note_flush(&mut self, took: Duration, now: Instant) {
        if took > LONGEST_FLUSH {
            let too_long = took.as_millis() / LONGEST_FLUSH.as_millis();
            self.halvings = (self.halvings + too_long.ilog2() + 1).min(usize::BITS - 1);
            self.changed = Some(now);
        }
    }

    pub(super) fn bytes(&mut self, configured: usize, now: Instant) -> usize {
        if self.halvings > 0 && self.changed.is_some_and(|changed| now >= changed + RECOVERY) {
            (self.halvings, self.changed) = (self.halvings - 1, Some(now));
        }
        configured >> self.halvings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_shrinks_after_a_slow_flush_and_grows_again() {
        let (mut limit, now) = (CacheLimit::default(), Instant::now());
        limit.note_flush(LONGEST_FLUSH, now);
        assert_eq!(limit.bytes(800, now), 800);
        limit.note_flush(5 * LONGEST_FLUSH, now);
        let sizes = [0, 0, 1, 2, 3, 4].map(|minutes| limit.bytes(800, now + minutes * RECOVERY));
        assert_eq!(sizes, [100, 100, 200, 400, 800, 800]);
    }
}
