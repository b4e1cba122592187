//! Verification (KIP-890): before the first batch of a transaction is appended, the transaction's coordinator is asked whether the
//! partition takes part in it. A marker that comes in between makes the answer void.

use std::sync::atomic::{AtomicU64, Ordering};

/// Of all partitions: a number that was given once is never given again.
static NEXT: AtomicU64 = AtomicU64::new(1);

/// What an append shows to prove that its transaction was verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verification(u64);

/// What is known of a producer between the question and the first batch of its transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Verifying {
    pub(super) verification: Verification,
    epoch: i16,
    /// Of all batches that asked. A later one must not be appended before it: the earlier one, tried again, would be out of order for
    /// ever.
    pub(super) lowest_sequence: i32,
    /// The producer gets a new epoch with each transaction (transaction.version 2).
    pub(super) is_epoch_raised: bool,
    pub(super) since_ms: i64,
}

impl Verifying {
    pub(super) fn new(epoch: i16, sequence: i32, is_epoch_raised: bool, now_ms: i64) -> Self {
        let verification = Verification(NEXT.fetch_add(1, Ordering::Relaxed));
        Self { verification, epoch, lowest_sequence: sequence, is_epoch_raised, since_ms: now_ms }
    }

    /// Another batch of the producer asks.
    pub(super) fn join(&mut self, epoch: i16, sequence: i32) {
        if epoch > self.epoch {
            (self.epoch, self.lowest_sequence) = (epoch, sequence);
        } else if epoch == self.epoch {
            self.lowest_sequence = self.lowest_sequence.min(sequence);
        }
    }
}
