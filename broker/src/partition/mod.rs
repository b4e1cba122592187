//! Partitions on this broker: the executor around the [`replica`] state machine.
//!
//! | file | purpose |
//! |---|---|
//! | [`validate`] | validation of produced batches |
//! | [`hosted`] | [`Partition`]: a replica and its waiters under one short lock |
//! | [`import`] | appends that keep the offsets of another cluster |
//! | [`flush`] | group commit |
//! | [`commit`] | [`PendingCommit`]: one flush and replica fetch for several requests |
//! | [`follower`] | follower appends, truncation and ISR changes |
//! | [`log_report`], [`discard`] | a log as an election compares it; copies of the records that a follower truncates |
//! | [`transactions`] | markers and coordinators' transactional writes |
//! | [`marker_senders`] | markers that arrive on an abandoned connection |
//! | [`read`] | fetch, search by time, DeleteRecords |
//! | [`gaps`] | unused offsets, as consumers receive them |
//! | [`unconsumed`], [`offset_lookups`] | the next record of a consumer, for the lag metrics |
//! | [`waiters`] | produces that wait for commit, fetches that wait for records |
//! | [`directories`] | [`Directories`]: the log directories, and which replica is in which |
//! | [`gate`] | [`LogDirGate`]: whether a log directory accepts writes |
//! | [`moves`] | replicas that move from one log directory to another |
//! | [`registry`] | [`Partitions`]: all partitions, following the metadata image |
//! | [`resignations`] | how others take over from replicas whose logs are gone, or cannot be opened or read; replicas whose logs are gone; what follows when a log directory closes, or opens again |
//! | [`housekeeping`] | retention, checkpoints, expiry; the clean stop |
//! | [`compaction`] | of compacted topics only the newest record of each key stays; how fast a compaction may read and write |
//! | [`damage`] | scrubbing and repair of the log |
//! | [`removed`] | logs that a reassignment removes, and the leader's confirmation that they are not needed |
//! | [`archived`], [`offload`] | a replica's part in the archive; the removal of archived segments |
//! | [`resume`], [`restore`] | replicas that start from the archive |
//! | [`followed`] | replicas on a standby |
//! | [`settings`] | a topic's configs as the partition needs them |
//! | [`sample`], [`follower_lag`], [`commit_timer`] | measurements for health and latency metrics |
//! | [`reports`] | disk usage and traffic of the local replicas |
//!
//! A record is committed (visible, and acknowledged with acks=all) when every in-sync replica has
//! it. With `log.flush.before.ack` it must also be flushed, so consumed records survive a power
//! failure.

mod archived;
mod catch_up;
mod commit;
mod commit_timer;
mod compaction;
mod copies;
mod damage;
mod directories;
mod discard;
mod flush;
mod followed;
mod follower;
mod follower_lag;
mod gaps;
mod gate;
mod hosted;
mod housekeeping;
mod import;
mod log_report;
mod lost_files;
mod marker_senders;
mod moves;
mod offload;
mod offset_lookups;
mod read;
mod registry;
mod removed;
pub(crate) mod reports;
mod resignations;
mod restore;
mod resume;
mod sample;
mod settings;
mod sole_replicas;
mod space;
mod transactions;
mod unconsumed;
mod validate;
mod waiters;

pub(crate) use archived::{Cut, LogView};
pub(crate) use catch_up::KnownPoint;
pub(crate) use commit::PendingCommit;
pub(crate) use compaction::Compactor;
pub(crate) use damage::{BlockedCommits, RepairError};
pub(crate) use directories::{
    Directories, Directory, OfflineDirectory, PlacementFile, PlacementFileError,
};
pub(crate) use flush::FlushRequests;
pub(crate) use followed::LogShape;
pub(crate) use follower::{PartitionProposal, TruncateError};
pub(crate) use follower_lag::FollowerLag;
pub(crate) use gaps::{end_of_gap, slice_of};
pub(crate) use gate::{LogDirGate, Probe};
pub(crate) use hosted::{Accepted, Partition, Produce, ProduceError};
pub(crate) use lost_files::restore_topic_ids;
pub(crate) use marker_senders::MarkerRequest;
pub(crate) use offload::{DueSegments, FullDirectory};
pub(crate) use offset_lookups::ClientKey;
pub(crate) use read::{OffsetQuery, PartitionRead, ReadRequest, Reader, join, read_request_for};
pub(crate) use registry::{HostedTopic, Partitions, PartitionsView};
pub(crate) use resignations::is_leader_or_candidate;
pub(crate) use restore::{RestoreError, placed};
pub(crate) use resume::ResumeRequest;
pub(crate) use sample::Appends;
pub(crate) use settings::is_internal;
pub(crate) use space::SpaceError;
pub(crate) use storage::producers::Verification;
pub(crate) use transactions::Marker;
pub(crate) use unconsumed::Unconsumed;
pub(crate) use waiters::{
    CommitOutcome, CommitWait, FetchWait, PartitionEvent, SessionEvents, Subscription,
};
