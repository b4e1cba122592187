//! [`Transaction`]: the stored state of a transactional id and its transitions.
//!
//! ```text
//!                ┌───────────── InitProducerId ─────────────┐
//!                ▼                                          │
//!  new ──▶ Empty ──▶ Ongoing ──▶ PrepareCommit ──▶ CompleteCommit ──▶ Ongoing …
//!            │          └──────▶ PrepareAbort ───▶ CompleteAbort ───▶ Ongoing …
//!            └─ an abort by version 2 ─▲ ◀── also from CompleteCommit and CompleteAbort
//! ```

mod changes;
mod end;

use std::collections::BTreeSet;

use protocol::{ErrorCode, Str};

pub use changes::Initialize;
pub use end::Ended;

use crate::TransactionVersion;

/// A topic and the index of one of its partitions.
pub type TopicPartition = (Str, i32);

/// Highest epoch given to a producer. The next is reserved for fencing it.
const LAST_EPOCH: i16 = i16::MAX - 1;

/// Timeout value of transactions that never time out.
pub(crate) const UNLIMITED_MS: i32 = i32::MAX;

/// A producer id with its epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

impl Producer {
    /// Returns whether the producer id has run out of epochs.
    pub fn is_exhausted(self) -> bool {
        self.epoch >= LAST_EPOCH
    }
}

/// State of a transactional id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum State {
    /// The producer has not started a transaction.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The commit is decided, but some partitions lack the marker.
    PrepareCommit,
    /// The abort is decided, but some partitions lack the marker.
    PrepareAbort,
    /// All partitions have the commit marker.
    CompleteCommit,
    /// All partitions have the abort marker.
    CompleteAbort,
}

impl State {
    const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// Returns the state's id in the log.
    pub fn id(self) -> i8 {
        self as i8
    }

    /// Returns the state with this id. Kafka has two more, which it never writes.
    pub fn from_id(id: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.id() == id)
    }

    /// Returns the name used in DescribeTransactions and ListTransactions.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }

    /// Returns whether the outcome is decided but markers are pending.
    pub fn is_ending(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// Returns whether no transaction is in progress.
    pub fn is_idle(self) -> bool {
        matches!(self, Self::Empty | Self::CompleteCommit | Self::CompleteAbort)
    }
}

/// Metadata of a transactional id, as stored in the log.
#[derive(Debug, Clone, PartialEq)]
pub struct Transaction {
    /// Owner of the transactional id. Also used in the markers of an ending transaction.
    pub producer: Producer,
    /// The producer id before the last change.
    pub previous_producer_id: Option<i64>,
    /// Producer id to use after this transaction, if the current one has run out of epochs.
    pub next_producer_id: Option<i64>,
    /// The producer's previous epoch, or `None` if another producer had it. Not persisted.
    pub last_epoch: Option<i16>,
    /// How long a transaction may be open.
    pub timeout_ms: i32,
    pub state: State,
    /// Partitions in the transaction. While it is ending, those that lack the marker.
    pub partitions: BTreeSet<TopicPartition>,
    /// When the last transaction began.
    pub started_ms: Option<i64>,
    /// When the last record was written.
    pub updated_ms: i64,
    /// Transaction version of the client that made the last change.
    pub version: TransactionVersion,
}

/// Reason that a transition is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// Error to return to the client.
    Error(ErrorCode),
    /// The transition requires a new producer id.
    NeedsProducerId,
}

impl From<ErrorCode> for Refusal {
    fn from(error: ErrorCode) -> Self {
        Self::Error(error)
    }
}

#[cfg(test)]
mod tests;
