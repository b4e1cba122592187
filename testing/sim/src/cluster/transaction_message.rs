//! What goes over the simulated network for transactions.

use bytes::Bytes;
use protocol::{ErrorCode, Str};
use storage::log::AbortedTransaction;
use transactions::{Answer, Producer, TopicPartition, TransactionVersion};

use super::message::{GroupOffsets, Key};

/// A message about transactions; `id` names a request at its sender, and comes back with the
/// answer.
#[derive(Debug, Clone)]
pub(super) enum TransactionMessage {
    /// For the coordinator of a transactional id, from its producer or from the leader of a
    /// partition.
    Ask {
        id: u64,
        key: Key,
        name: Str,
        ask: Ask,
    },
    Answered {
        id: u64,
        answer: Answer,
    },
    /// For the leader of a partition. The answer is that to every other batch.
    Produce {
        id: u64,
        key: Key,
        within: Within,
        batch: Bytes,
    },
    /// For the coordinator of a group: offsets that count when the transaction is committed.
    Commit {
        id: u64,
        key: Key,
        within: Within,
        offsets: GroupOffsets,
    },
    /// What a group has committed, when no transaction can change it any more; -1: nothing.
    Offset {
        id: u64,
        key: Key,
        group: Str,
        partition: TopicPartition,
    },
    OffsetIs {
        id: u64,
        result: Result<i64, ErrorCode>,
    },
    /// A coordinator ends a transaction in a partition.
    Mark {
        id: u64,
        partition: TopicPartition,
        mark: Mark,
    },
    Marked {
        id: u64,
        result: Result<(), ErrorCode>,
    },
    /// A reader leaves out what was aborted.
    Read {
        id: u64,
        key: Key,
        leader_epoch: i32,
        offset: i64,
        /// A follower may answer.
        elsewhere: bool,
    },
    IsRead {
        id: u64,
        result: Result<Stable, ErrorCode>,
    },
}

/// What the coordinator of a transactional id is asked.
#[derive(Debug, Clone)]
pub(super) enum Ask {
    Initialize { expected: Option<Producer>, timeout_ms: i32 },
    Add { producer: Producer, partitions: Vec<TopicPartition>, version: TransactionVersion },
    Verify { producer: Producer, partition: TopicPartition },
    End { producer: Producer, commit: bool, version: TransactionVersion },
}

/// The transaction that something belongs to.
#[derive(Debug, Clone)]
pub(super) struct Within {
    /// The transactional id.
    pub(super) name: Str,
    pub(super) producer: Producer,
    /// The partition is added to the transaction (version 2).
    pub(super) adds: bool,
}

/// How a transaction ends.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mark {
    pub(super) producer: Producer,
    pub(super) commit: bool,
    pub(super) coordinator_epoch: i32,
    pub(super) version: i8,
}

/// Records whose transactions have ended, and which of these were aborted.
#[derive(Debug, Clone)]
pub(super) struct Stable {
    /// The last stable offset.
    pub(super) end: i64,
    pub(super) bytes: Bytes,
    pub(super) aborted: Vec<AbortedTransaction>,
}
