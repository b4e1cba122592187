//! Whether another node's log has the same history as this one's: [`LeaderCheck`], [`is_contradicted`].
//!
//! The engine compares logs by offset and epoch, which is right as long as an epoch has one leader. It is not when a second
//! metadata log was begun under the same cluster id: by the only first voter, started with an empty disk. Its epochs and
//! offsets count from the beginning again, and may name other records than here.
//!
//! So a follower compares its newest records with those of each new leader, by a fetch that begins a little before its end;
//! every version answers it. And a replica that has begun a log by itself stops when another node turns out to know more of
//! this cluster than it could have told.

use super::NodeError;
use crate::log::{Frame, MetadataLog};
use crate::raft::{Answer, Call, Fetched, Request, Response};

/// So many of the newest frames are compared. Among so many are some with random ids (of topics, of folders, of lives of
/// brokers), which no two histories share.
const COMPARED_FRAMES: usize = 16;

/// The comparison with the leader that this node follows.
#[derive(Debug, Default)]
pub(super) struct LeaderCheck {
    /// The leader (node id, epoch) whose log has this node's history.
    same: Option<(i32, i32)>,
    /// The fetch that waits for the comparison: its id, to whom it goes, and what it says.
    held_back: Option<(u64, i32, Request)>,
}

impl LeaderCheck {
    /// Puts the comparison in place of the first fetch from a new leader; other requests pass.
    pub(super) fn before(
        &mut self,
        (to, id): (i32, u64),
        leader: Option<i32>,
        request: Request,
        log: &MetadataLog,
    ) -> Request {
        let Call::Fetch { max_bytes, .. } = request.call else { return request };
        if leader != Some(to) || self.same == Some((to, request.epoch)) {
            return request;
        }
        let Some((offset, last_epoch)) = beginning(log) else { return request };
        // Nothing to wait for: the leader answers at once.
        let call = Call::Fetch { offset, last_epoch, max_bytes, max_wait_ms: 0, high_watermark: 0 };
        let question = Request { call, ..request.clone() };
        self.held_back = Some((id, to, request));
        question
    }

    /// Forgets the leader: it is not heard of at the moment, and may come back with another log under the same epoch.
    pub(super) fn forget(&mut self) {
        *self = Self::default();
    }

    /// Takes the answer to a comparison, and gives the fetch that has waited for it; `None`: it answers something else, or
    /// says nothing about the log.
    ///
    /// # Errors
    /// The leader has other records of the same offset and epoch.
    pub(super) fn after(
        &mut self,
        from: i32,
        id: u64,
        response: &Response,
        log: &MetadataLog,
    ) -> Result<Option<Request>, NodeError> {
        let Some((_, _, request)) = self.held_back.take_if(|(of, to, _)| (*of, *to) == (id, from))
        else {
            return Ok(None);
        };
        let Answer::Fetch { fetched, .. } = &response.answer else { return Ok(None) };
        if response.epoch != request.epoch {
            return Ok(None);
        }
        if let Fetched::Frames(frames) = fetched {
            compare(frames, from, log)?;
        }
        self.same = Some((from, request.epoch));
        Ok(Some(request))
    }
}

/// Where the comparison begins: an offset, and the epoch of the frame before it.
fn beginning(log: &MetadataLog) -> Option<(u64, i32)> {
    let skipped = log.marks().len().saturating_sub(COMPARED_FRAMES);
    let offset = log.marks().nth(skipped)?.first_offset;
    Some((offset, log.epoch_before(offset)?))
}

/// Logs may part where neither knows what is committed; but then the epochs differ.
fn compare(theirs: &[Frame], leader: i32, log: &MetadataLog) -> Result<(), NodeError> {
    for frame in theirs {
        let offset = frame.first_offset();
        let own = log.frames(offset, 1)?;
        let Some(own) = own.first().filter(|own| own.epoch() == frame.epoch()) else { break };
        if own.records() != frame.records() {
            return Err(NodeError::OtherHistory { leader, offset, epoch: frame.epoch() });
        }
    }
    Ok(())
}

/// Whether a request proves that its sender has metadata of this cluster which does not come from here. That cannot be while this
/// replica is the only one that has ever voted.
pub(super) fn is_contradicted(request: &Request, own_epoch: i32, log: &MetadataLog) -> bool {
    match request.call {
        Call::Vote { end_offset, .. } if is_mistaken(request) => end_offset > log.next_offset(),
        Call::Vote { end_offset, last_epoch, .. }
        | Call::Fetch { offset: end_offset, last_epoch, .. } => {
            knows_newer_epoch(request, own_epoch) || has_records_beside(log, end_offset, last_epoch)
        }
        _ => knows_newer_epoch(request, own_epoch),
    }
}

/// A candidate that does not count this replica as a voter may have begun a log of its own by mistake. That must not stop the
/// cluster that it was to join: of the two the shorter log gives way.
fn is_mistaken(candidate: &Request) -> bool {
    candidate.to_directory.is_zero()
}

fn knows_newer_epoch(request: &Request, own_epoch: i32) -> bool {
    request.epoch > own_epoch
}

/// Whether a log that ends at this offset, after a frame of this epoch, has records that are not in ours.
fn has_records_beside(log: &MetadataLog, end_offset: u64, last_epoch: i32) -> bool {
    end_offset > 0 && log.epoch_before(end_offset) != Some(last_epoch)
}
