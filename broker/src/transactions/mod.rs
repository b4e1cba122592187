//! The transaction coordinator: the executor around [`transactions::Coordinator`].
//!
//! | module | purpose |
//! |---|---|
//! | [`coordinator`] | leadership, loading, requests and log writes |
//! | [`features`] | the `transaction.version` feature |
//! | [`markers`] | sends markers to partition leaders |
//! | [`verify`] | verifies that local partitions were added to a transaction |
//! | [`retry`] | verification retries |
//! | [`queues`] | per-broker request batching |
//! | [`client`] | the interface to other nodes |
//!
//! # Invariants
//! - A request that changes something is answered when its record is committed.
//! - While a partition loads, its transactional ids answer COORDINATOR_LOAD_IN_PROGRESS; nothing
//!   else waits for it.
//! - A marker is skipped only if its partition is missing from metadata at least as new as this
//!   leadership. The partition existed when it was added, so it must have been deleted.

mod client;
mod coordinator;
mod features;
mod markers;
mod queues;
mod retry;
mod verify;

pub(crate) use client::ClusterClient;
pub(crate) use coordinator::TransactionCoordinator;
pub(crate) use features::{
    DISABLED_MESSAGE, TRANSACTIONS_MIN_ISR, is_disabled, transactions_min_isr,
};
pub(crate) use verify::{ProducerContext, verify};
