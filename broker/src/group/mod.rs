//! The group coordinator: the executor around [`groups::Coordinator`].
//!
//! | module | purpose |
//! |---|---|
//! | [`coordinator`] | the partitions that are led here; carries out what groups decide; reads a partition when its leadership begins; wakes groups when a deadline comes; appends records, and waits until they are committed |
//! | [`metadata`] | follows the cluster's metadata; what groups know of it |
//! | [`operations`] | what members ask, of the three protocols |
//! | [`expressions`] | regex subscriptions |
//! | [`offsets`] | commits, reads and deletions of offsets; commits of offsets within transactions, and the ends of these |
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
mod views;

pub(crate) use coordinator::GroupCoordinator;
pub(crate) use groups::coordinator::{CommitPartition, Committer};
pub(crate) use offsets::{Begin, FetchedOffset};
pub(crate) use views::{GroupDescription, MemberDescription};
