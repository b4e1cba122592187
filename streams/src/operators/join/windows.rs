//! Windows for stream-stream joins.

use super::{JoinError, Side};
use crate::operators::millis;
use crate::store::StoreKind;
use std::ops::RangeInclusive;
use std::time::Duration;

/// A left event at time `t` matches right events from `t - before` to `t + after`, inclusive.
/// Out-of-order events still match during the grace period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinWindows {
    before_ms: i64,
    after_ms: i64,
    grace_ms: i64,
}

impl JoinWindows {
    /// Creates a symmetric window of `difference`, with no grace period.
    pub fn within(difference: Duration) -> JoinWindows {
        JoinWindows { before_ms: millis(difference), after_ms: millis(difference), grace_ms: 0 }
    }

    /// Creates an arbitrary window. It starts after the left event if `before_ms` is negative, and
    /// ends before it if `after_ms` is negative.
    pub fn from_millis(
        before_ms: i64,
        after_ms: i64,
        grace_ms: i64,
    ) -> Result<JoinWindows, JoinError> {
        if before_ms.saturating_add(after_ms) < 0 {
            return Err(JoinError::NegativeWindow { before_ms, after_ms });
        }
        if grace_ms < 0 {
            return Err(JoinError::NegativeGrace(grace_ms));
        }
        Ok(JoinWindows { before_ms, after_ms, grace_ms })
    }

    /// The right event is at most `before` earlier and at most `after` later than the left one,
    /// with no grace period.
    pub fn around(before: Duration, after: Duration) -> JoinWindows {
        JoinWindows { before_ms: millis(before), after_ms: millis(after), grace_ms: 0 }
    }

    #[must_use]
    pub fn with_grace(self, grace: Duration) -> JoinWindows {
        JoinWindows { grace_ms: millis(grace), ..self }
    }

    /// Returns the time range that matches an event of `side`. As in Kafka, bounds are clamped
    /// to 0.
    pub(super) fn matching_range_ms(self, side: Side, time_ms: i64) -> RangeInclusive<i64> {
        let from_ms = time_ms.saturating_sub(self.ahead_ms(side.other()));
        from_ms.max(0)..=time_ms.saturating_add(self.ahead_ms(side)).max(0)
    }

    /// Returns the earliest timestamp on `side` whose window is still open.
    pub(super) fn open_from_ms(self, side: Side, stream_time_ms: i64) -> i64 {
        stream_time_ms.saturating_sub(self.grace_ms).saturating_sub(self.ahead_ms(side))
    }

    /// Returns the timestamp before which an event of `side` may have missed its matches.
    pub(super) fn late_before_ms(self, side: Side, stream_time_ms: i64) -> i64 {
        self.open_from_ms(side, stream_time_ms).min(stream_time_ms.saturating_sub(self.grace_ms))
    }

    /// Returns how long after its timestamp an event of `side` can still find a partner.
    pub(super) fn open_for_ms(self, side: Side) -> i64 {
        self.ahead_ms(side).saturating_add(self.grace_ms)
    }

    /// Returns how far the window extends after an event of `side`.
    fn ahead_ms(self, side: Side) -> i64 {
        side.pick((self.after_ms, self.before_ms))
    }

    pub(super) fn store_kind(self) -> StoreKind {
        let size_ms = self.before_ms.saturating_add(self.after_ms);
        // The bounds are inclusive, so a one-sided window needs more than its size.
        let reach_ms = self.before_ms.max(self.after_ms).saturating_add(1);
        let retention_ms = size_ms.max(reach_ms).saturating_add(self.grace_ms);
        StoreKind::Window { size_ms, retention_ms, duplicates: true }
    }
}
