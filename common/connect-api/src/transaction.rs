//! Exactly-once support and transaction boundaries for sources (KIP-618).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Whether a task that starts from a committed offset returns exactly the records after it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ExactlyOnceSupport {
    Supported,
    /// Not supported, with a reason for the user.
    Unsupported(String),
    /// The connector does not declare it.
    Unknown,
}

/// Outcome of a transaction. If both are requested, abort wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransactionEnd {
    Commit,
    /// The records are discarded. Their offsets are committed, so that they are not read again.
    Abort,
}

/// Transaction boundaries requested for one poll.
#[derive(Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionRequests {
    /// By the index of the transaction's last record.
    pub after_record: BTreeMap<usize, TransactionEnd>,
    pub after_poll: Option<TransactionEnd>,
}

/// Lets a task end transactions under `transaction.boundary=connector`. Requests apply to the
/// current poll, or else the next.
#[derive(Clone, Debug, Default)]
pub struct TransactionContext(Arc<Mutex<TransactionRequests>>);

impl TransactionContext {
    /// Ends the transaction after all records of the poll, also if there are none.
    pub fn end_after_poll(&self, end: TransactionEnd) {
        let mut requests = self.requests();
        requests.after_poll = requests.after_poll.max(Some(end));
    }

    /// Ends the transaction after the record at `index` in the poll's result.
    pub fn end_after_record(&self, index: usize, end: TransactionEnd) {
        let mut requests = self.requests();
        let requested = requests.after_record.entry(index).or_insert(end);
        *requested = end.max(*requested);
    }

    /// Takes the pending requests. Called by the worker after each poll.
    pub fn take_requests(&self) -> TransactionRequests {
        std::mem::take(&mut self.requests())
    }

    fn requests(&self) -> MutexGuard<'_, TransactionRequests> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::TransactionEnd::{Abort, Commit};
    use super::*;

    #[test]
    fn abort_wins_and_requests_apply_to_one_poll() {
        let context = TransactionContext::default();
        for end in [Commit, Abort, Commit] {
            context.end_after_poll(end);
            context.end_after_record(2, end);
        }
        let requests = context.take_requests();
        assert_eq!(
            (requests.after_poll, requests.after_record),
            (Some(Abort), [(2, Abort)].into())
        );
        assert_eq!(context.take_requests(), TransactionRequests::default());
    }
}
