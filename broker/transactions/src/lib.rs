//! Transactions: what the coordinator of a partition of `__transaction_state` decides, without sockets, threads, clock or log.
//! Whoever owns a [`Coordinator`] writes what it wants written, sends its markers, calls it when that is done, and answers whom it
//! answers.
//!
//! | module | what |
//! |---|---|
//! | [`coordinator`] | what a broker runs for such a partition while it leads it: requests in; answers, records and markers out |
//! | [`transaction`] | a transactional id as its record says, and every change that it can go through |
//! | [`record`] | Kafka's record format in that topic |
//! | [`replay`] | how the transactional ids of a partition are read back from its records |
//!
//! Must not know: tokio, partitions' replicas, who asks, who leads the partitions of a transaction.
//!
//! # Invariants
//! - What is in memory is what the log says: a change counts when its record is committed, and nobody is answered before. While a
//!   record is appended and not committed, its transactional id takes no other change, however long that lasts.
//! - Whoever ends a transaction is answered when its end is committed. The next transaction of the id begins when all partitions have
//!   the marker of this one, and the record that says so is committed.
//! - Time is a parameter, by two clocks ([`Now`]).

pub mod coordinator;
pub mod record;
pub mod replay;
pub mod transaction;
mod version;

pub use coordinator::{Answer, Coordinator, Markers, Output, Settings};
pub use replay::{Replay, ReplayError};
pub use transaction::{Producer, State, TopicPartition, Transaction};
pub use version::TransactionVersion;

/// Kafka's internal topic that holds transactional ids. An id lives in the partition that a consumer group of that name would have in
/// `__consumer_offsets`.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The time by both clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Never goes back; timeouts are measured by it.
    pub monotonic_ms: u64,
    /// Milliseconds since 1970; what is written to the log.
    pub wall_ms: i64,
}
