//! [`Transaction`]: a transactional id as its record in the log says, and the changes that it can go through.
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

/// The highest epoch that a producer is given: the one above it remains to fence that producer.
const LAST_EPOCH: i16 = i16::MAX - 1;

/// The timeout of transactions that are open until they are ended.
pub(crate) const UNLIMITED_MS: i32 = i32::MAX;

/// A producer id with its epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

impl Producer {
    /// Whether the id has no further epoch that a producer could be given.
    pub fn is_exhausted(self) -> bool {
        self.epoch >= LAST_EPOCH
    }
}

/// Where a transactional id is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum State {
    /// It has a producer, which has not begun a transaction.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// It will be committed, whatever happens; not all of its partitions know that.
    PrepareCommit,
    /// Likewise aborted.
    PrepareAbort,
    /// All partitions have the marker of the last transaction.
    CompleteCommit,
    /// Likewise.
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

    /// Its number in the log.
    pub fn id(self) -> i8 {
        self as i8
    }

    /// The state of this number. Kafka has two more, which it never writes.
    pub fn from_id(id: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.id() == id)
    }

    /// Its name in DescribeTransactions and ListTransactions.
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

    /// Whether the transaction's end is decided and not all of its partitions know it.
    pub fn is_ending(self) -> bool {
        matches!(self, Self::PrepareCommit | Self::PrepareAbort)
    }

    /// Whether there is no transaction.
    pub fn is_idle(self) -> bool {
        matches!(self, Self::Empty | Self::CompleteCommit | Self::CompleteAbort)
    }
}

/// A transactional id as a record in the log says.
#[derive(Debug, Clone, PartialEq)]
pub struct Transaction {
    /// Who may use the transactional id. While a transaction ends, its markers carry this.
    pub producer: Producer,
    /// The producer id before the last change.
    pub previous_producer_id: Option<i64>,
    /// The producer id from the end of this transaction on, when the epochs of the present one are used up.
    pub next_producer_id: Option<i64>,
    /// The epoch that the producer had before it was given the present one; `None` when another producer had it. Not in the log.
    pub last_epoch: Option<i16>,
    /// How long a transaction may be open.
    pub timeout_ms: i32,
    pub state: State,
    /// What takes part in the transaction. While it ends: what has no marker yet.
    pub partitions: BTreeSet<TopicPartition>,
    /// When the last transaction began.
    pub started_ms: Option<i64>,
    /// When the last record was written.
    pub updated_ms: i64,
    /// What the client works by that changed it last.
    pub version: TransactionVersion,
}

/// Why a change cannot be made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// The answer to whoever wants it.
    Error(ErrorCode),
    /// It needs a new producer id.
    NeedsProducerId,
}

impl From<ErrorCode> for Refusal {
    fn from(error: ErrorCode) -> Self {
        Self::Error(error)
    }
}

#[cfg(test)]
mod tests;
