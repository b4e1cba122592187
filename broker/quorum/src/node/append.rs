//! Decisions of the controller go into the log.

use std::sync::Arc;

use crate::controller::Controller;
use crate::raft::Raft;
use crate::record::MetadataRecord;

/// The most changes of partitions in one frame, whose size is limited: some megabytes.
const MAX_CHANGES: usize = 20_000;

/// Appends a decision to the leader's log, and has the controller go on from there. Returns the offset behind it.
///
/// # Errors
/// Why it is not in the log as a whole. The controller has seen what is.
pub(super) fn append(
    raft: &mut Raft,
    controller: &mut Controller,
    decision: Vec<MetadataRecord>,
) -> Result<u64, String> {
    let mut end = controller.image().offset();
    for records in frames(decision) {
        let image = controller.image().with(&records).map_err(|e| e.to_string())?;
        end = raft.append(records).map_err(|e| e.to_string())?;
        controller.advance(Arc::new(image));
    }
    Ok(end)
}

/// A decision is one frame, and is committed as a whole. Only where a broker comes or goes that has very many partitions, or a config
/// changes them, they change in several frames. A leadership may end between two of these: what the decision says besides, as that the
/// broker is fenced, is in the last one, so the next controller finds that it is still to be done.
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
