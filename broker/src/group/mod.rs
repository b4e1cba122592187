//! The group coordinator: the executor around [`groups::Coordinator`].
//!
//! | module | purpose |
//! |---|---|
//! | [`coordinator`] | leadership, loading, timers and log writes |
//! | [`metadata_cache`] | the cluster metadata that groups use |
//! | [`operations`] | classic, consumer and streams group requests |
//! | [`share`] | share group requests, and their calls to the share coordinator |
//! | [`expressions`] | regex subscriptions |
//! | [`offsets`] | offset commits, fetches and deletions |
//! | [`settings`] | configs of groups |
//!
//! # Invariants
//! - A commit or a new assignment is answered only when its records are durable, as any other write
//!   with acks=all.
//! - Offset fetches return only committed records, including those loaded at startup.
//! - Memory mirrors the log: a record affects updates once appended, and responses once committed.
//! - While a partition loads, its groups answer COORDINATOR_LOAD_IN_PROGRESS; nothing else waits
//!   for it.
//! - A request waits at most `offsets.commit.timeout.ms` for its write, which still applies if
//!   committed later.

mod coordinator;
mod expressions;
mod metadata_cache;
mod offsets;
mod operations;
mod settings;
mod share;
mod views;

pub(crate) use coordinator::GroupCoordinator;
pub(crate) use groups::coordinator::{CommitPartition, Committer};
pub(crate) use offsets::{Begin, FetchedOffset};
pub(crate) use share::ShareGroups;
pub(crate) use views::{GroupDescription, MemberDescription};
