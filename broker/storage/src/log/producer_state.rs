//! Keeps producer state recoverable when the batches that it derives from are removed.
//!
//! Each roll writes a snapshot without syncing it, so a power failure may tear it. That is harmless
//! while an older snapshot and the batches after it remain.

use std::sync::Arc;

use protocol::records::{BatchHeader, TransactionMarker};

use super::Log;
use super::error::OpenError;
use super::open::open_error;
use super::read::{find, read_error};
use super::segment::Segment;
use super::walk::Walk;
use crate::DiskError;
use crate::producers::Producers;

impl Log {
    /// Ensures durable snapshots that need no batch before `first_retained`, a segment's base offset.
    pub(super) fn persist_producers(&self, first_retained: i64) -> Result<(), DiskError> {
        let disk = &*self.disk;
        if !Producers::sync_newest_snapshot(disk, &self.dir, first_retained)? {
            self.producers.write_snapshot(disk, &self.dir, self.end_offset)?;
            Producers::sync_newest_snapshot(disk, &self.dir, first_retained)?;
        }
        disk.sync_dir(&self.dir)?;
        // A truncation can invalidate every later snapshot, except the one that compaction keeps at the
        // end of its range, which is committed.
        let is_compacted = first_retained < self.shared.compacted().to;
        if Producers::sync_snapshot(disk, &self.dir, first_retained)? || is_compacted {
            return Ok(());
        }
        match self.rebuild_snapshot(first_retained) {
            Ok(()) => disk.sync_dir(&self.dir),
            Err(OpenError::Disk(error)) => Err(error),
            Err(OpenError::Corrupt { path, .. }) => {
                tracing::warn!(
                    segment = %path.display(),
                    "removing a corrupt segment; a later truncation may forget its producers"
                );
                Ok(())
            }
        }
    }

    fn rebuild_snapshot(&self, base_offset: i64) -> Result<(), OpenError> {
        let count = self.segments.partition_point(|segment| segment.base_offset() < base_offset);
        // Snapshots do not store the time of the replay.
        let producers = self.replay_producers(base_offset, count, 0, |_, _, _, _| Ok(()))?;
        producers.write_snapshot(&*self.disk, &self.dir, base_offset)?;
        Producers::sync_snapshot(&*self.disk, &self.dir, base_offset)?;
        Ok(())
    }

    /// Returns the producer state after the first `count` segments.
    ///
    /// Starts from the newest readable snapshot up to `latest_start`, and passes each later transaction
    /// marker to `on_marker`, with the state before it.
    pub(super) fn replay_producers(
        &self,
        latest_start: i64,
        count: usize,
        now_ms: i64,
        mut on_marker: impl FnMut(
            &Arc<Segment>,
            &Producers,
            &BatchHeader,
            TransactionMarker,
        ) -> Result<(), DiskError>,
    ) -> Result<Producers, OpenError> {
        let held = (self.segments[0].base_offset(), latest_start);
        let (mut producers, from) = Producers::as_of(&*self.disk, &self.dir, held, now_ms)?;
        for segment in &self.segments[..count] {
            let found = find(segment, from, segment.len(), false).map_err(open_error)?.flatten();
            let Some((position, _)) = found else { continue };
            let mut walk = Walk::new(segment.file(), position, segment.len());
            loop {
                let next = walk.peek().and_then(|header| {
                    header.map(|header| Ok((header, walk.marker(&header)?))).transpose()
                });
                let next = next.map_err(|e| open_error(read_error(segment, walk.position(), e)))?;
                let Some((header, marker)) = next else { break };
                if let Some(marker) = marker {
                    on_marker(segment, &producers, &header, marker)?;
                }
                producers.update(&header, marker, now_ms);
                walk.skip(&header);
            }
        }
        Ok(producers)
    }
}
