//! [`Active`]: the active controller and its pending proposals.

use std::collections::VecDeque;

use super::io::{ChangeDone, ChangeVotersError};
use super::proposal::{Done, Proposal, ProposeError, Waiter};
use crate::controller::Controller;

/// Maximum proposals queued before a new leader's first commit. More are rejected.
const MAX_QUEUED: usize = 1000;
/// Maximum proposals awaiting commit. A leader detects loss of quorum within seconds.
const MAX_WAITING: usize = 100_000;

/// Placeholder offset for a voter change that is not yet appended.
const NOT_APPENDED: u64 = u64::MAX;

/// The leader-only state of a node.
#[derive(Debug, Default)]
pub(super) struct Active {
    /// Set once the leader's first frame is committed.
    pub(super) controller: Option<Controller>,
    /// Proposals received before the first commit.
    queued: Vec<Proposal>,
    /// Waiters and the offsets they need committed, in ascending order.
    waiting: VecDeque<(u64, Waiter)>,
    changes: Vec<(u64, ChangeDone)>,
}

impl Active {
    /// Queues a proposal until the leader is active, or returns it if the queue is full.
    pub(super) fn enqueue(&mut self, proposal: Proposal) -> Option<Proposal> {
        if self.queued.len() >= MAX_QUEUED {
            return Some(proposal);
        }
        self.queued.push(proposal);
        None
    }

    pub(super) fn take_queued(&mut self) -> Vec<Proposal> {
        std::mem::take(&mut self.queued)
    }

    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() >= MAX_WAITING
    }

    pub(super) fn wait(&mut self, offset: u64, waiter: Waiter) {
        self.waiting.push_back((offset, waiter));
    }

    /// Registers the waiter for the single pending voter change.
    pub(super) fn wait_for_change(&mut self, done: ChangeDone) {
        self.changes.push((NOT_APPENDED, done));
    }

    /// Records the voter change's commit offset, or its rejection.
    pub(super) fn change_appended(
        &mut self,
        result: Result<u64, ChangeVotersError>,
    ) -> Option<Done> {
        let index =
            self.changes.iter().position(|(commit_offset, _)| *commit_offset == NOT_APPENDED)?;
        match result {
            Ok(offset) => {
                self.changes[index].0 = offset;
                None
            }
            Err(error) => Some(self.changes.remove(index).1.defer(Err(error))),
        }
    }

    /// Completes the waiters at or below `offset`.
    pub(super) fn complete_up_to(&mut self, offset: u64) -> Vec<Done> {
        let mut done = Vec::new();
        while let Some((_, waiter)) =
            self.waiting.pop_front_if(|(commit_offset, _)| *commit_offset <= offset)
        {
            done.push(waiter.done(Ok(())));
        }
        for (_, change) in
            self.changes.extract_if(.., |(commit_offset, _)| *commit_offset <= offset)
        {
            done.push(change.defer(Ok(())));
        }
        done
    }

    /// Fails all waiters with `result` when leadership ends.
    pub(super) fn end(
        &mut self,
        result: &Result<(), ProposeError>,
        leader: Option<i32>,
    ) -> Vec<Done> {
        self.controller = None;
        let mut done = Vec::new();
        for proposal in self.queued.drain(..) {
            done.push(proposal.reject(ProposeError::NotLeader { leader }));
        }
        for (_, waiter) in self.waiting.drain(..) {
            done.push(waiter.done(result.clone()));
        }
        for (_, change) in self.changes.drain(..) {
            done.push(change.defer(Err(ChangeVotersError::Lost)));
        }
        done
    }
}
