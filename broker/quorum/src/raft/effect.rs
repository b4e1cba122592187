//! [`Effect`]: an action that the engine requests.

use bytes::Bytes;

use super::message::{Request, Response};
use crate::log::{Frame, SnapshotId};
use crate::node::ChangeVotersError;

/// An action requested by the engine, executed in order. Before a request, response or commit
/// leaves the node, [`super::HardState`] and then all earlier log changes must be durable.
#[derive(Debug, Clone)]
pub enum Effect {
    /// Append to the log.
    Append(Frame),
    /// Truncate the log.
    Truncate(u64),
    /// Replace everything by this snapshot, then call [`super::Raft::installed`].
    Install {
        /// The expected snapshot id.
        id: SnapshotId,
        /// The snapshot's contents.
        bytes: Bytes,
    },
    /// Send a request.
    Request {
        /// The destination.
        to: i32,
        /// The correlation id.
        id: u64,
        request: Request,
    },
    /// Send a response.
    Response {
        /// The destination.
        to: i32,
        /// The request id.
        id: u64,
        response: Response,
    },
    /// Send this response with the frames from its offset on.
    ServeFrames {
        /// The destination.
        to: i32,
        /// The request id.
        id: u64,
        /// A fetch response without frames.
        response: Response,
        /// First offset.
        offset: u64,
        /// Maximum bytes to send.
        max_bytes: usize,
    },
    /// Send this response with a part of a snapshot.
    ServeSnapshot {
        /// The destination.
        to: i32,
        /// The request id.
        id: u64,
        /// A snapshot response without data.
        response: Response,
        /// The snapshot to read.
        snapshot: SnapshotId,
        /// First byte.
        position: u64,
        /// Maximum bytes to send.
        max_bytes: usize,
    },
    /// Everything before this offset is committed.
    Committed(u64),
    /// The result of [`super::Raft::change_voters`]: the new set's commit offset, or an error.
    VotersChanged(Result<u64, ChangeVotersError>),
    /// This node's leadership has committed its first frame: everything in the log is committed.
    Active,
    /// This node is no longer the leader.
    Deposed,
    /// The leader changed or is unknown.
    LeaderChanged {
        /// Node id.
        leader: Option<i32>,
        /// Its epoch.
        epoch: i32,
    },
    /// The leader lacks locally committed records. The node must stop.
    Diverged {
        /// The offset at which the logs diverge.
        end_offset: u64,
        /// The local committed offset.
        committed: u64,
    },
}
