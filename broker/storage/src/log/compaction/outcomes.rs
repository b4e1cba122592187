//! How the transactions ended whose batches compaction comes across, and which markers are needed no more.
//!
//! Source: Kafka's `CleanedTransactionMetadata`.

use std::collections::{HashMap, HashSet};

use protocol::records::{Batch, BatchHeader, TransactionMarker};

use crate::log::AbortedTransaction;

/// A marker on the way through the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Marker {
    /// Batches of its transaction were there. An aborted one stays in the list.
    Needed(Option<AbortedTransaction>),
    /// Nothing is left of its transaction.
    Superfluous,
}

/// What is known of the transactions while the batches are looked at in order.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    /// The last one begins first.
    aborted: Vec<AbortedTransaction>,
    /// By producer; whether a batch of it was there.
    aborting: HashMap<i64, (AbortedTransaction, bool)>,
    /// Producers with batches of a transaction that was committed.
    committing: HashSet<i64>,
}

impl Outcomes {
    /// `aborted`: all transactions that have ended at or after the first offset that is looked at.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_unstable_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Self { aborted, ..Self::default() }
    }

    fn reach(&mut self, offset: i64) {
        while let Some(next) = self.aborted.pop_if(|next| next.first_offset <= offset) {
            self.aborting.insert(next.producer_id, (next, false));
        }
    }

    /// Takes a batch of records; returns whether it was aborted.
    pub(super) fn is_aborted(&mut self, header: &BatchHeader) -> bool {
        if !header.is_transactional() {
            return false;
        }
        self.reach(header.last_offset());
        if let Some((_, is_seen)) = self.aborting.get_mut(&header.producer_id) {
            *is_seen = true;
            return true;
        }
        self.committing.insert(header.producer_id);
        false
    }

    /// Takes a control batch.
    pub(super) fn marker(&mut self, batch: &Batch) -> Marker {
        let header = batch.header();
        self.reach(header.last_offset());
        let needed = match TransactionMarker::of(batch) {
            Some(marker) if marker.is_commit => {
                self.committing.remove(&header.producer_id).then_some(None)
            }
            Some(_) => {
                let ended = self.aborting.remove(&header.producer_id);
                ended.filter(|(_, is_seen)| *is_seen).map(|(transaction, _)| Some(transaction))
            }
            // Emptied before.
            None => None,
        };
        needed.map_or(Marker::Superfluous, Marker::Needed)
    }
}
