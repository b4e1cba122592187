//! Raft messages between metadata replicas.
//!
//! They mirror Kafka's Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and FetchSnapshot (KIP-595,
//! KIP-853, KIP-996), with a custom encoding ([`Request::to_bytes`]).

use std::sync::Arc;

use bytes::Bytes;
use protocol::Uuid;
use thiserror::Error;

use super::Voter;
use crate::log::Frame;

/// A request of one replica to another.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// The sender's cluster id. A mismatch is rejected.
    pub cluster_id: Arc<str>,
    /// The sender.
    pub from: Voter,
    /// The recipient's directory id, or zero if unknown or irrelevant.
    pub to_directory: Uuid,
    /// The sender's epoch or, in a [`Call::Vote`] other than a pre-vote, the epoch it wants to
    /// lead.
    pub epoch: i32,
    /// The request body.
    pub call: Call,
}

/// The body of a [`Request`].
#[derive(Debug, Clone, PartialEq)]
pub enum Call {
    /// A vote for the sender.
    Vote {
        /// Whether this is a pre-vote, which has no effect on the receiver (KIP-996).
        pre_vote: bool,
        /// Epoch of the sender's last frame.
        last_epoch: i32,
        /// The sender's end offset.
        end_offset: u64,
    },
    /// The sender leads `epoch`.
    BeginEpoch,
    /// The sender resigns from `epoch`.
    EndEpoch {
        /// Successors in order of preference.
        preferred: Vec<i32>,
    },
    /// Frames from an offset on; everything before it is durable at the sender.
    Fetch {
        /// The sender's end offset.
        offset: u64,
        /// Epoch of the sender's last frame.
        last_epoch: i32,
        /// Maximum bytes to return. At least one frame is always sent.
        max_bytes: u32,
        /// Maximum time to wait for new data, in milliseconds.
        max_wait_ms: u32,
        /// The sender's high watermark. The leader responds early if it has a higher one.
        high_watermark: u64,
    },
    /// A part of a snapshot.
    FetchSnapshot {
        /// Offset of the snapshot.
        offset: u64,
        /// Epoch of the last frame in it.
        snapshot_epoch: i32,
        /// First byte wanted.
        position: u64,
        /// Maximum bytes to return.
        max_bytes: u32,
    },
}

/// The response to a [`Request`], including the responder's view of the leader.
#[derive(Debug, Clone, PartialEq)]
pub struct Response {
    /// The responder.
    pub from: Voter,
    /// Its epoch.
    pub epoch: i32,
    /// The leader of that epoch, if known.
    pub leader: Option<i32>,
    /// The response body.
    pub answer: Answer,
}

/// The body of a [`Response`].
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// Response to [`Call::Vote`].
    Vote {
        /// Echoed from the request.
        pre_vote: bool,
        /// Whether the vote is granted.
        granted: bool,
    },
    /// Response to [`Call::BeginEpoch`] and [`Call::EndEpoch`].
    Noted,
    /// Response to [`Call::Fetch`].
    Fetch {
        /// Echoed from the request.
        offset: u64,
        /// Echoed from the request.
        last_epoch: i32,
        /// The leader's high watermark.
        high_watermark: u64,
        /// The fetch result.
        fetched: Fetched,
    },
    /// Response to [`Call::FetchSnapshot`].
    Snapshot {
        /// Echoed from the request.
        offset: u64,
        /// Echoed from the request.
        snapshot_epoch: i32,
        /// Echoed from the request.
        position: u64,
        /// Bytes of the whole snapshot.
        total_bytes: u64,
        /// Bytes from `position` on; empty only at the end.
        bytes: Bytes,
    },
    /// The request was rejected.
    Refused(Refusal),
}

/// The result of a fetch.
#[derive(Debug, Clone, PartialEq)]
pub enum Fetched {
    /// Frames starting at the requested offset. Empty if there is no new data.
    Frames(Vec<Frame>),
    /// The fetcher's log diverges from the leader's.
    Diverging {
        /// The leader's latest epoch that is not above the fetcher's.
        epoch: i32,
        /// That epoch's end offset.
        end_offset: u64,
    },
    /// The requested frames were compacted into this snapshot.
    Snapshot {
        /// Offset of the snapshot.
        offset: u64,
        /// Epoch of the last frame in it.
        epoch: i32,
    },
}

/// The reason for rejecting a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Refusal {
    /// The sender belongs to another cluster.
    #[error("the request comes from another cluster")]
    OtherCluster,
    /// The directory id does not match, or this node never votes.
    #[error("the request is addressed to another replica")]
    OtherReplica,
    /// The receiver is not the leader.
    #[error("not the leader")]
    NotLeader,
    /// The sender's epoch is stale.
    #[error("the epoch is stale")]
    StaleEpoch,
    /// The snapshot does not exist.
    #[error("no such snapshot")]
    UnknownSnapshot,
    /// The request is invalid.
    #[error("the request is invalid")]
    Invalid,
}
