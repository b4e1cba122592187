//! Restarts a quorum from one voter, after a majority has lost its disks.
//!
//! The lost voters may have committed changes that this one lacks, and that brokers, logs and clients
//! still reflect. Every counter therefore jumps past any value that they can have used, as with etcd's
//! `--bump-revision`. The other nodes are then behind the new log's start, and fetch its snapshot.

use std::path::Path;
use std::sync::Arc;

use storage::disk::Disk;

use super::state_file::{self, SavedState};
use super::{OpenError, QuorumNode};
use crate::image::{ApplyError, MetadataImage};
use crate::log::{MetadataLog, SnapshotId};
use crate::raft::{HardState, Voter, VoterHistory, VoterSet};
use crate::record::MetadataRecord;

/// The jump of the quorum's epoch, and of leader and partition epochs.
const EPOCH_MARGIN: i32 = 100_000;
/// The jump of the log's offset, broker epochs and producer ids.
const COUNTER_MARGIN: u32 = 1_000_000_000;

#[doc(hidden)]
impl QuorumNode {
    /// Makes `voter`, the replica in `dir`, the only voter. The others must never form a quorum again.
    /// An interrupted call can be repeated.
    ///
    /// Returns the previous end of the log, or `None` without a change if it does not list `voter`.
    ///
    /// # Errors
    /// As [`QuorumNode::open`].
    pub fn make_sole_voter(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        voter: Voter,
    ) -> Result<Option<SnapshotId>, OpenError> {
        let mut opened = MetadataLog::open_replica(Arc::clone(disk), dir, u64::MAX)?;
        let mut voters = VoterHistory::new(opened.voters, VoterSet::default());
        for frame in &opened.tail {
            voters.take(frame);
            opened.log.apply(&mut opened.image, frame)?;
        }
        if !voters.current().contains(voter) {
            return Ok(None);
        }
        let log = &mut opened.log;
        let end = SnapshotId { offset: log.next_offset(), epoch: log.last_epoch() };
        let image = with_margins(&opened.image).map_err(|error| log.cannot_apply(0, error))?;

        let saved = state_file::read(&**disk, dir)?.unwrap_or_default();
        let epoch = saved.hard.epoch.saturating_add(EPOCH_MARGIN);
        let hard = HardState { epoch, voted_for: Some(voter) };
        state_file::write(&**disk, dir, &SavedState { hard, ..saved })?;
        log.rewrite(&image, epoch, Some(&VoterSet::new([voter])))?;
        Ok(Some(end))
    }
}

fn with_margins(image: &MetadataImage) -> Result<MetadataImage, ApplyError> {
    let mut records = image.to_records();
    for record in &mut records {
        if let MetadataRecord::Partition(partition) = record {
            partition.leader_epoch = partition.leader_epoch.saturating_add(EPOCH_MARGIN);
            partition.partition_epoch = partition.partition_epoch.saturating_add(EPOCH_MARGIN);
        }
    }
    let next_producer_id = image.next_producer_id() + i64::from(COUNTER_MARGIN);
    records.push(MetadataRecord::ProducerIds { next_producer_id });
    let offset = image.offset() + u64::from(COUNTER_MARGIN);
    let next_broker_epoch = image.next_broker_epoch() + i64::from(COUNTER_MARGIN);
    MetadataImage::from_snapshot(offset, next_broker_epoch, &records)
}
