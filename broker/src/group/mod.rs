//! The group coordinator: the executor around [`groups::Coordinator`].
//!
//! | module | what |
//! |---|---|
//! | [`coordinator`] | the partitions that are led here; carries out what groups decide; reads a partition when its leadership begins; wakes groups when a deadline comes; appends records, and waits until they are committed |
//! | [`known`] | follows the cluster's metadata; what groups know of it |
//! | [`operations`] | what members ask, of the three protocols |
//! | [`expressions`] | which topics the regular expressions match that members subscribe by |
//! | [`offsets`] | commits, reads and deletions of offsets; commits of offsets within transactions, and the ends of these |
//! | [`settings`] | configs of groups |
//!
//! # Invariants
//! - A commit or a new assignment is answered only when its records are durable, as any other write with acks=all.
//! - A fetch of offsets shows only committed commits: also what was read at the start has to be committed first.
//! - What is in memory is what the log says: a record counts for decisions when it is appended, and for answers when it is committed.
//! - While a partition loads, its groups answer COORDINATOR_LOAD_IN_PROGRESS; nothing else waits for it.
//! - Nobody waits for a write longer than `offsets.commit.timeout.ms`. It may be committed later, and counts then.

mod coordinator;
mod expressions;
mod known;
mod offsets;
mod operations;
mod settings;
mod views;

pub(crate) use coordinator::GroupCoordinator;
pub(crate) use groups::coordinator::{CommitPartition, Committer};
pub(crate) use offsets::{Begin, FetchedOffset};
pub(crate) use views::{GroupDescription, MemberDescription};
