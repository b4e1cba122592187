//! Tracks transaction outcomes and removable markers during compaction.
//!
//! Source: Kafka's `CleanedTransactionMetadata`.

use std::collections::{HashMap, HashSet};

use protocol::records::{Batch, BatchHeader, TransactionMarker};

use crate::log::AbortedTransaction;

/// The status of a marker during compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Marker {
    /// Its transaction had batches. If aborted, it stays in the index.
    Needed(Option<AbortedTransaction>),
    /// Nothing is left of its transaction.
    Superfluous,
}

/// Transaction state while scanning batches in order.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    /// Sorted by descending first offset.
    aborted: Vec<AbortedTransaction>,
    /// The current aborted transaction per producer, and whether any of its batches was seen.
    aborting: HashMap<i64, (AbortedTransaction, bool)>,
    /// Producers with batches of a transaction that was committed.
    committing: HashSet<i64>,
}

impl Outcomes {
    /// Creates a tracker. `aborted` must list all aborts at or after the first scanned offset.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_unstable_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Self { aborted, ..Self::default() }
    }

    fn advance_to(&mut self, offset: i64) {
        while let Some(next) = self.aborted.pop_if(|next| next.first_offset <= offset) {
            self.aborting.insert(next.producer_id, (next, false));
        }
    }

    /// Observes a data batch and returns whether it was aborted.
    pub(super) fn is_aborted(&mut self, header: &BatchHeader) -> bool {
        if !header.is_transactional() {
            return false;
        }
        self.advance_to(header.last_offset());
        if let Some((_, is_seen)) = self.aborting.get_mut(&header.producer_id) {
            *is_seen = true;
            return true;
        }
        self.committing.insert(header.producer_id);
        false
    }

    /// Observes a control batch.
    pub(super) fn marker(&mut self, batch: &Batch) -> Marker {
        let header = batch.header();
        self.advance_to(header.last_offset());
        let needed = match TransactionMarker::of(batch) {
            Some(marker) if marker.is_commit => {
                self.committing.remove(&header.producer_id).then_some(None)
            }
            Some(_) => {
                let ended = self.aborting.remove(&header.producer_id);
                ended.filter(|(_, is_seen)| *is_seen).map(|(transaction, _)| Some(transaction))
            }
            // Emptied by an earlier run.
            None => None,
        };
        needed.map_or(Marker::Superfluous, Marker::Needed)
    }
}
