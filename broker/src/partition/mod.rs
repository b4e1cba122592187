//! Partitions on this broker: the executor half of [`replica`]'s decisions.
//!
//! | file | what |
//! |---|---|
//! | [`validate`] | what a produced batch must be |
//! | [`hosted`] | [`Partition`]: a replica under one short lock; append, flush, who waits for what |
//! | [`flush`] | group commit: what is appended becomes durable |
//! | [`following`] | the follower's side: taking records, truncating; the in-sync replicas' changes |
//! | [`transactions`] | markers, and what coordinators write in transactions |
//! | [`read`] | fetch, search by time, DeleteRecords |
//! | [`waiters`] | produces that wait for commit, fetches that wait for records |
//! | [`directories`] | [`Directories`]: the log directories, and which replica is in which |
//! | [`gate`] | [`LogDirGate`]: whether a log directory takes writes |
//! | [`moves`] | replicas that move from one log directory to another |
//! | [`registry`] | [`Partitions`]: all of them, as the metadata image says |
//! | [`withdrawals`] | how others take over from replicas whose logs are gone, or cannot be opened or read; replicas whose logs are gone; what follows when a log directory closes, or opens again |
//! | [`housekeeping`] | retention, checkpoints, expiry; the clean stop |
//! | [`compaction`] | of compacted topics only the newest record of each key stays; how fast a compaction may read and write |
//! | [`settings`] | a topic's configs as the partition needs them |
//! | [`reports`] | disk usage and traffic of the local replicas |
//!
//! A record is committed (visible, and acknowledged under acks=all) when it is on every in-sync replica, and on the disk
//! of this one if `log.flush.before.ack` says so: what a consumer has seen does not vanish with the power.

mod compaction;
mod directories;
mod flush;
mod following;
mod gate;
mod hosted;
mod housekeeping;
mod moves;
mod read;
mod registry;
pub(crate) mod reports;
mod settings;
mod transactions;
mod validate;
mod waiters;
mod withdrawals;

pub(crate) use compaction::Compactor;
pub(crate) use directories::{ClosedDirectory, Directories, Directory, Notes, NotesError};
pub(crate) use following::{PartitionProposal, TruncateError};
pub(crate) use gate::{LogDirGate, Probe};
pub(crate) use hosted::{Accepted, Partition, Produce, Refusal};
pub(crate) use read::{OffsetQuery, PartitionRead, ReadRequest, Reader, part};
pub(crate) use registry::{HostedTopic, Partitions, PartitionsView};
pub(crate) use settings::is_internal;
pub(crate) use storage::producers::Verification;
pub(crate) use transactions::Marker;
pub(crate) use waiters::{CommitOutcome, CommitWait, FetchWait, SessionNews, Watched};
