//! Appends controller decisions to the log.

use std::sync::Arc;

use thiserror::Error;

use crate::controller::Controller;
use crate::image::ApplyError;
use crate::log::LogError;
use crate::raft::Raft;
use crate::record::MetadataRecord;

/// Maximum partition changes per frame, which keeps a frame to a few megabytes.
const MAX_CHANGES: usize = 20_000;

/// An error appending a decision.
#[derive(Debug, Error)]
pub(super) enum AppendError {
    #[error(transparent)]
    Apply(#[from] ApplyError),
    #[error(transparent)]
    Log(#[from] LogError),
}

/// Appends a decision, advances the controller and returns the end offset.
///
/// # Errors
/// If it was not fully appended. The controller reflects the appended part.
pub(super) fn append(
    raft: &mut Raft,
    controller: &mut Controller,
    decision: Vec<MetadataRecord>,
) -> Result<u64, AppendError> {
    let mut end = controller.image().offset();
    for records in frames(decision) {
        let image = controller.image().with(&records)?;
        end = raft.append(records)?;
        controller.advance(Arc::new(image));
    }
    Ok(end)
}

/// Splits a decision into frames. There is normally one, unless a broker or config change affects
/// very many partitions. Leadership may end between frames, so other records, such as the fencing,
/// go last and the next controller redoes the work.
fn frames(decision: Vec<MetadataRecord>) -> Vec<Vec<MetadataRecord>> {
    let is_change = |record: &MetadataRecord| matches!(record, MetadataRecord::PartitionChange(_));
    if decision.iter().filter(|record| is_change(record)).count() <= MAX_CHANGES {
        return vec![decision];
    }
    let (changes, others): (Vec<_>, Vec<_>) = decision.into_iter().partition(is_change);
    let mut frames: Vec<_> = changes.chunks(MAX_CHANGES).map(<[_]>::to_vec).collect();
    frames.extend((!others.is_empty()).then_some(others));
    frames
}
