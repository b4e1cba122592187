//! The transaction coordinator: the executor around [`transactions::Coordinator`].
//!
//! | module | what |
//! |---|---|
//! | [`coordinator`] | follows which partitions of `__transaction_state` are led here; carries out what their coordinators decide; reads a partition when its leadership begins; appends records, and waits until they are committed; what producers and administrators ask |
//! | [`features`] | whether and how the cluster's brokers can have transactions |
//! | [`markers`] | brings the end of transactions to the leaders of their partitions |
//! | [`verify`] | asks coordinators whether partitions that are led here take part in a transaction |
//! | [`asking`] | asks until the answer counts |
//! | [`lanes`] | one request at a time to each broker, with all that waits for it |
//! | [`others`] | what the coordinator needs of other nodes |
//!
//! # Invariants
//! - A request that changes something is answered when its record is committed.
//! - While a partition loads, its transactional ids answer COORDINATOR_LOAD_IN_PROGRESS; nothing else waits for it.
//! - A partition of a transaction is left without a marker only when the metadata that gave this broker the leadership, or newer one,
//!   does not have it: whoever added it knew it, so it was deleted.

mod asking;
mod coordinator;
mod features;
mod lanes;
mod markers;
mod others;
mod verify;

pub(crate) use coordinator::TransactionCoordinator;
pub(crate) use features::{OFF, TRANSACTIONS_MIN_ISR, are_off, transactions_min_isr};
pub(crate) use others::OtherNodes;
pub(crate) use verify::{Writer, verify};
