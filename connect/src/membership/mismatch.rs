//! Notices that Kafka's workers in the group have another config topic. Their names do not say so, but their offsets do.

use std::time::{Duration, Instant};

/// In so many rounds in a row the same offsets must differ.
const ROUNDS: u32 = 5;

/// Rounds in which a worker of Kafka's had not read as far as this one.
#[derive(Debug, Default)]
pub(super) struct Mismatch {
    /// The offsets of the last rounds, when the first of these was, and how many there were.
    last: Option<(Vec<i64>, Instant, u32)>,
    pub(super) is_certain: bool,
}

impl Mismatch {
    /// Takes the offsets that differed in a round, if any did. A worker that only lags catches up or leaves within `patience`.
    pub(super) fn round(&mut self, offsets: Option<Vec<i64>>, patience: Duration, now: Instant) {
        self.last = offsets.map(|offsets| match self.last.take() {
            Some((same, since, rounds)) if same == offsets => (same, since, rounds + 1),
            _ => (offsets, now, 1),
        });
        self.is_certain |= (self.last.as_ref())
            .is_some_and(|(_, since, rounds)| *rounds >= ROUNDS && now - *since > patience);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_offsets_that_differ_for_long_and_do_not_move_are_of_two_topics() {
        let (start, mut mismatch) = (Instant::now(), Mismatch::default());
        let mut round = |offset: Option<i64>, second| {
            let now = start + Duration::from_secs(second);
            mismatch.round(offset.map(|offset| vec![offset, 50]), Duration::from_secs(3), now);
            mismatch.is_certain
        };
        assert!(!(0..10).any(|second| round(Some(second as i64), second)));
        assert!(!(10..20).any(|second| round((second % 4 != 0).then_some(20), second)));
        assert!(!(0..10).any(|_| round(Some(30), 20)));
        assert!(round(Some(30), 24));
    }
}
