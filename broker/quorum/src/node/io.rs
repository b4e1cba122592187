//! A node's [`Input`] and [`Output`].

use std::sync::Arc;

use thiserror::Error;

use super::proposal::{Done, Proposal, Waiter};
use crate::image::MetadataImage;
use crate::raft::{NoAnswer, Request, Response, Voter};

/// An event for a node.
#[derive(Debug)]
pub enum Input {
    /// A clock tick, due by [`super::QuorumNode::deadline_ms`].
    Tick,
    /// A peer's request. Its [`Output::Response`] has the same `id` and may be delayed or never
    /// sent.
    Request {
        /// The sender.
        from: i32,
        /// A caller-chosen id, unique among the sender's pending requests.
        id: u64,
        request: Request,
    },
    /// The response to an [`Output::Request`].
    Response {
        /// The responder.
        from: i32,
        /// The request id.
        id: u64,
        response: Response,
    },
    /// An [`Output::Request`] failed. Unanswered requests also time out automatically.
    RequestFailed {
        /// The destination.
        to: i32,
        /// The request id.
        id: u64,
        why: NoAnswer,
    },
    /// A command for the active controller.
    Propose(Proposal),
    /// Adds or removes one voter (KIP-853). Only the leader accepts this.
    ChangeVoters {
        change: VoterChange,
        /// Called when the change commits or fails.
        done: ChangeDone,
    },
    /// Transfers leadership to a voter once it has caught up. Ignored by non-leaders.
    Transfer {
        /// A voter other than this node.
        to: i32,
    },
    /// Transfers leadership to the most up-to-date voter, for graceful shutdown. Ignored by
    /// non-leaders.
    Resign,
}

/// A change of one voter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VoterChange {
    /// AddRaftVoter: an observer that has caught up becomes a voter.
    Add(Voter),
    /// RemoveRaftVoter: the directory id must match the voter set.
    Remove(Voter),
}

/// An error changing the voter set.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ChangeVotersError {
    #[error("not the leader of the metadata quorum")]
    NotLeader {
        /// The leader, if known.
        leader: Option<i32>,
    },
    /// The previous change is uncommitted, or the leader has not committed in its epoch.
    #[error("another voter change or an election is in progress")]
    Busy,
    #[error("voter {0} is in the set already; remove it first")]
    Duplicate(i32),
    /// No such voter, or with another directory id.
    #[error("voter {0} with this directory id is not in the set")]
    Unknown(i32),
    /// The node does not fetch, or is too far behind.
    #[error("node {0} has not caught up with the leader")]
    NotCaughtUp(i32),
    /// A voter's directory id is unknown. No longer returned: such a voter counts as absent, which
    /// may cause [`ChangeVotersError::NoMajority`].
    #[error("voter {0} has not fetched yet, so its directory id is not known")]
    UnknownDirectory(i32),
    /// The node is not a controller and would never vote.
    #[error("node {0} cannot be a voter; start it with `controller` in process.roles first")]
    NeverVotes(i32),
    /// Too few voters in the new set are caught up to commit the change.
    #[error(
        "{live} caught-up voters would remain, but the quorum needs {needed}; repair the others first"
    )]
    NoMajority {
        /// Number of caught-up voters.
        live: usize,
        /// The size of a majority.
        needed: usize,
    },
    /// The set would be empty or too large.
    #[error("a quorum has 1 to {} voters", crate::raft::MAX_VOTERS)]
    Size,
    /// Leadership ended before the commit. The outcome is unknown.
    #[error("the leadership ended before the change was committed")]
    Lost,
}

/// The completion callback of a [`VoterChange`].
pub struct ChangeDone(Box<dyn FnOnce(Result<(), ChangeVotersError>) + Send>);

impl ChangeDone {
    /// Wraps `on_done`, which is called once on the node's thread and must not block.
    pub fn new(on_done: impl FnOnce(Result<(), ChangeVotersError>) + Send + 'static) -> Self {
        Self(Box::new(on_done))
    }

    /// Defers the callback to the end of the batch.
    pub(super) fn defer(self, result: Result<(), ChangeVotersError>) -> Done {
        Waiter::new(move |_| self.call(result)).done(Ok(()))
    }

    pub(super) fn call(self, result: Result<(), ChangeVotersError>) {
        (self.0)(result);
    }
}

impl std::fmt::Debug for ChangeDone {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ChangeDone")
    }
}

/// An action requested by a node. Outputs must be executed in order.
#[derive(Debug)]
pub enum Output {
    /// Send a request.
    Request {
        /// The destination.
        to: i32,
        /// The correlation id, unique among this node's requests.
        id: u64,
        request: Request,
    },
    /// Send a response.
    Response {
        /// The destination.
        to: i32,
        /// As in [`Input::Request`].
        id: u64,
        response: Response,
    },
    /// A newer committed image.
    Published(Arc<MetadataImage>),
    /// A proposal's result, to be called (or dropped) after the image before it is published.
    Done(Done),
    /// The leader changed or is unknown.
    LeaderChanged {
        /// Node id.
        leader: Option<i32>,
        /// Its epoch.
        epoch: i32,
    },
}
