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

/// The base offset of a segment whose predecessors are removed.
#[derive(Debug)]
pub(super) struct Boundary {
    pub(super) offset: i64,
    /// The producer state there, if its snapshot has to be written again.
    pub(super) rebuilt: Option<Producers>,
}

impl Log {
    /// Ensures durable snapshots that need no batch before `first_retained`, a segment's base offset.
    pub(super) fn persist_producers(&self, first_retained: i64) -> Result<(), DiskError> {
        let rebuilt = self.sync_or_rebuild_snapshot(first_retained)?;
        self.save_producers(&Boundary { offset: first_retained, rebuilt })
    }

    /// Syncs the snapshot at a segment's base offset. If it is needed but unreadable, returns the state
    /// that it should hold. Needs no disk space.
    pub(super) fn sync_or_rebuild_snapshot(
        &self,
        base_offset: i64,
    ) -> Result<Option<Producers>, DiskError> {
        // A truncation can invalidate every later snapshot, except the one that compaction keeps at the
        // end of its range, which is committed.
        let is_compacted = base_offset < self.shared.compacted().to;
        if Producers::sync_snapshot(&*self.disk, &self.dir, base_offset)? || is_compacted {
            return Ok(None);
        }
        let count = self.segments.partition_point(|segment| segment.base_offset() < base_offset);
        // Snapshots do not store the time of the replay.
        match self.replay_producers(base_offset, count, 0, |_, _, _, _| Ok(())) {
            Ok(producers) => Ok(Some(producers)),
            Err(OpenError::Disk(error)) => Err(error),
            Err(OpenError::Corrupt { path, .. }) => {
                tracing::warn!(
                    segment = %path.display(),
                    "removing a corrupt segment; a later truncation may forget its producers"
                );
                Ok(None)
            }
        }
    }

    /// Makes the snapshot at `boundary` and the newest one durable.
    pub(super) fn save_producers(&self, boundary: &Boundary) -> Result<(), DiskError> {
        let disk = &*self.disk;
        if let Some(rebuilt) = &boundary.rebuilt {
            rebuilt.write_snapshot(disk, &self.dir, boundary.offset)?;
            Producers::sync_snapshot(disk, &self.dir, boundary.offset)?;
        }
        if !Producers::sync_newest_snapshot(disk, &self.dir, boundary.offset)? {
            self.producers.write_snapshot(disk, &self.dir, self.end_offset)?;
            Producers::sync_snapshot(disk, &self.dir, self.end_offset)?;
        }
        disk.sync_dir(&self.dir)
    }

    /// Retries a save that failed on a full disk. If it is still full, the save stays pending.
    pub(super) fn save_unsaved_producers(&mut self) -> Result<(), DiskError> {
        if let Some(boundary) = &self.unsaved_producers
            && boundary.offset == self.segments[0].base_offset()
        {
            match self.save_producers(boundary) {
                Err(error) if error.is_transient() => return Ok(()),
                saved => saved?,
            }
        }
        self.unsaved_producers = None;
        Ok(())
    }

    /// Returns the newest known producer state from the first segment up to `latest`, and its offset.
    pub(super) fn producers_as_of(
        &self,
        latest: i64,
        now_ms: i64,
    ) -> Result<(Producers, i64), DiskError> {
        let first = self.segments[0].base_offset();
        let stored = Producers::as_of(&*self.disk, &self.dir, (first, latest), now_ms)?;
        Ok(self.or_unsaved(stored, now_ms))
    }

    /// Returns a loaded snapshot and its offset, or the unsaved state if no snapshot was found.
    pub(super) fn or_unsaved(&self, stored: (Producers, i64), now_ms: i64) -> (Producers, i64) {
        match &self.unsaved_producers {
            Some(Boundary { offset, rebuilt: Some(producers) })
                if *offset == self.segments[0].base_offset() && stored.1 < *offset =>
            {
                // As if it were loaded now, which restarts the expiry of its producers.
                let loaded = Producers::from_snapshot(&producers.to_snapshot(), now_ms);
                loaded.map_or(stored, |producers| (producers, *offset))
            }
            _ => stored,
        }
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
        let (mut producers, from) = self.producers_as_of(latest_start, now_ms)?;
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
