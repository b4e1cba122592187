//! Detection of forked log histories: [`LeaderCheck`] and [`is_contradicted`].
//!
//! The engine compares logs by offset and epoch, which assumes one leader per epoch. That fails if
//! a sole initial voter restarts with an empty disk and bootstraps a second log under the same
//! cluster id, reusing epochs and offsets for different records.
//!
//! A follower therefore compares its latest records with each new leader's, using an overlapping
//! fetch that every version supports. A replica that bootstrapped alone stops if another node has
//! metadata that cannot have come from it.

use super::NodeError;
use crate::log::{Frame, MetadataLog};
use crate::raft::{Answer, Call, Fetched, Request, Response};

/// Number of recent frames to compare. Enough to include random topic, directory or incarnation
/// ids, which differ between histories.
const COMPARED_FRAMES: usize = 16;

/// The history check against the current leader.
#[derive(Debug, Default)]
pub(super) struct LeaderCheck {
    /// The verified leader's node id and epoch.
    verified: Option<(i32, i32)>,
    /// The id, destination and request of the fetch deferred by the check.
    deferred_fetch: Option<(u64, i32, Request)>,
}

impl LeaderCheck {
    /// Replaces the first fetch from a new leader with the check. Other requests are unchanged.
    pub(super) fn before(
        &mut self,
        (to, id): (i32, u64),
        leader: Option<i32>,
        request: Request,
        log: &MetadataLog,
    ) -> Request {
        let Call::Fetch { max_bytes, .. } = request.call else { return request };
        if leader != Some(to) || self.verified == Some((to, request.epoch)) {
            return request;
        }
        let Some((offset, last_epoch)) = comparison_start(log) else { return request };
        // Ask for an immediate response.
        let call = Call::Fetch { offset, last_epoch, max_bytes, max_wait_ms: 0, high_watermark: 0 };
        let probe = Request { call, ..request.clone() };
        self.deferred_fetch = Some((id, to, request));
        probe
    }

    /// Resets the check, since an unreachable leader may return with another log in the same epoch.
    pub(super) fn invalidate(&mut self) {
        *self = Self::default();
    }

    /// Handles the check's response and returns the deferred fetch. Returns `None` if the response
    /// is unrelated or inconclusive.
    ///
    /// # Errors
    /// If the leader has different records at the same offset and epoch.
    pub(super) fn on_response(
        &mut self,
        from: i32,
        id: u64,
        response: &Response,
        log: &MetadataLog,
    ) -> Result<Option<Request>, NodeError> {
        let Some((_, _, request)) =
            self.deferred_fetch.take_if(|(request_id, to, _)| (*request_id, *to) == (id, from))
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
        self.verified = Some((from, request.epoch));
        Ok(Some(request))
    }
}

/// Returns the comparison's start offset and the epoch of the preceding frame.
fn comparison_start(log: &MetadataLog) -> Option<(u64, i32)> {
    let skipped = log.marks().len().saturating_sub(COMPARED_FRAMES);
    let offset = log.marks().nth(skipped)?.first_offset;
    Some((offset, log.epoch_before(offset)?))
}

/// Compares frames. Uncommitted tails may diverge, but only with different epochs.
fn compare(leader_frames: &[Frame], leader: i32, log: &MetadataLog) -> Result<(), NodeError> {
    for frame in leader_frames {
        let offset = frame.first_offset();
        let local = log.frames(offset, 1)?;
        let Some(local) = local.first().filter(|local| local.epoch() == frame.epoch()) else {
            break;
        };
        if local.records() != frame.records() {
            return Err(NodeError::OtherHistory { leader, offset, epoch: frame.epoch() });
        }
    }
    Ok(())
}

/// Returns whether the request proves that its sender has metadata from another source, which is
/// impossible if this replica has been the only voter.
pub(super) fn is_contradicted(request: &Request, own_epoch: i32, log: &MetadataLog) -> bool {
    match request.call {
        Call::Vote { end_offset, .. } if is_accidental_bootstrap(request) => {
            end_offset > log.next_offset()
        }
        Call::Vote { end_offset, last_epoch, .. }
        | Call::Fetch { offset: end_offset, last_epoch, .. } => {
            knows_newer_epoch(request, own_epoch)
                || has_foreign_records(log, end_offset, last_epoch)
        }
        _ => knows_newer_epoch(request, own_epoch),
    }
}

/// Detects a candidate that does not know this replica as a voter and may have bootstrapped by
/// mistake. It must not stop the real cluster, so the shorter log yields.
fn is_accidental_bootstrap(candidate: &Request) -> bool {
    candidate.to_directory.is_zero()
}

fn knows_newer_epoch(request: &Request, own_epoch: i32) -> bool {
    request.epoch > own_epoch
}

/// Returns whether a log ending at this offset and epoch has records that ours lacks.
fn has_foreign_records(log: &MetadataLog, end_offset: u64, last_epoch: i32) -> bool {
    end_offset > 0 && log.epoch_before(end_offset) != Some(last_epoch)
}
