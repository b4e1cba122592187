//! Transaction messages on the simulated network.

use bytes::Bytes;
use protocol::{ErrorCode, Str};
use storage::log::AbortedTransaction;
use transactions::{Answer, Producer, TopicPartition, TransactionVersion};

use super::message::{GroupOffsets, Key};

/// A transaction message. `id` correlates a request with its response.
#[derive(Debug, Clone)]
pub(super) enum TransactionMessage {
    /// A request to a transaction coordinator, from a producer or a partition leader.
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
    /// A request to a partition leader, which sends an ordinary produce response.
    Produce {
        id: u64,
        key: Key,
        within: Within,
        batch: Bytes,
    },
    /// Sends a group coordinator offsets that take effect when the transaction commits.
    Commit {
        id: u64,
        key: Key,
        within: Within,
        offsets: GroupOffsets,
    },
    /// Fetches a group's stable committed offset, or -1 if there is none.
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
    /// A `read_committed` fetch.
    Read {
        id: u64,
        key: Key,
        leader_epoch: i32,
        offset: i64,
        /// Allows fetching from a follower.
        elsewhere: bool,
    },
    IsRead {
        id: u64,
        result: Result<Stable, ErrorCode>,
    },
}

#[derive(Debug, Clone)]
pub(super) enum Ask {
    Initialize { expected: Option<Producer>, timeout_ms: i32 },
    Add { producer: Producer, partitions: Vec<TopicPartition>, version: TransactionVersion },
    Verify { producer: Producer, partition: TopicPartition },
    End { producer: Producer, commit: bool, version: TransactionVersion },
}

#[derive(Debug, Clone)]
pub(super) struct Within {
    /// The transactional id.
    pub(super) name: Str,
    pub(super) producer: Producer,
    /// The partition is added to the transaction (version 2).
    pub(super) adds: bool,
}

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
