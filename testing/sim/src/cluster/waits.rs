//! Who waits until records are committed.

use groups::coordinator::WriteId;
use transactions::Producer;

use super::message::Key;

/// Who is told when records are committed.
#[derive(Debug, Clone)]
pub(super) struct CommitWait {
    pub(super) from: usize,
    pub(super) id: u64,
    pub(super) base: i64,
    pub(super) end: i64,
    pub(super) deadline: u64,
    pub(super) what: Waited,
}

/// What is waited for.
#[derive(Debug, Clone)]
pub(super) enum Waited {
    /// A producer's batch. `was_fenced`: another instance of this one had taken its place when the leader appended it.
    Produced { was_fenced: Option<Producer> },
    /// Records of groups, under the coordinator of this epoch.
    Group { epoch: i32, write: WriteId, commit: Option<Taken> },
    /// Records of transactional ids, under the coordinator of this epoch.
    Transaction { epoch: i32, write: u64 },
    /// The end of this producer's transaction.
    Marker { producer_id: i64, is_commit: bool },
}

/// An offset that a coordinator has taken from a member.
#[derive(Debug, Clone, Copy)]
pub(super) struct Taken {
    pub(super) group: usize,
    pub(super) generation: i32,
    pub(super) key: Key,
    /// Where its record is.
    pub(super) log_offset: i64,
    /// Its number.
    pub(super) client: usize,
    /// When.
    pub(super) at: u64,
}
