//! Keeps producer state recoverable when the batches that it derives from are removed.
//!
//! Each roll writes a snapshot without syncing it, so a power failure may tear it. That is harmless
//! while an older snapshot and the batches after it remain.

use std::ops::Range;

use super::error::OpenError;
use super::integrity::Damage;
use super::open::open_error;
use super::verify::{Item, Verifier};
use super::{AbortedTransaction, Log};
use crate::DiskError;
use crate::producers::Producers;

/// The base offset of a segment whose predecessors are removed.
#[derive(Debug)]
pub(super) struct Boundary {
    pub(super) offset: i64,
    /// The producer state there, if its snapshot has to be written again.
    pub(super) rebuilt: Option<Producers>,
}

/// The result of [`Log::replay_producers`]. Segments are identified by their index.
#[derive(Debug)]
pub(super) struct Replay {
    pub(super) producers: Producers,
    /// The transactions that each segment's markers abort.
    pub(super) aborted: Vec<Vec<AbortedTransaction>>,
    /// The damage that was skipped, as the offsets that it leaves undecided.
    pub(super) skipped: Vec<(usize, Range<i64>)>,
}

/// Returns the offsets of the open transactions whose markers `damage` may hide.
pub(super) fn undecided(producers: &Producers, damage: &Damage) -> Range<i64> {
    let end = damage.offsets.end;
    producers.first_unstable(i64::MAX).unwrap_or(end)..end
}

impl Log {
    /// Writes the snapshot at the log end, unless it would preserve incomplete state.
    pub(super) fn snapshot_producers(&self) -> Result<(), DiskError> {
        if self.has_incomplete_producers() {
            return Ok(());
        }
        self.producers.write_snapshot(&*self.disk, &self.dir, self.end_offset)
    }

    /// Records that state was derived without some damaged batches.
    pub(super) fn record_skipped(&mut self, skipped: &[(usize, Range<i64>)]) {
        for (at, undecided) in skipped {
            self.segments[*at].mark_undecided(undecided.clone());
            self.has_skipped_damage = true;
        }
    }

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
        match self.replay_producers(base_offset, count, 0) {
            Ok(replay) if replay.skipped.is_empty() => Ok(Some(replay.producers)),
            Err(OpenError::Disk(error)) => Err(error),
            Ok(_) | Err(OpenError::Corrupt { .. }) => {
                tracing::warn!(
                    log = %self.dir.display(),
                    "removing a damaged segment; a later truncation may forget its producers"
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

    /// Replays the first `count` segments from the newest readable snapshot up to `latest_start`.
    pub(super) fn replay_producers(
        &self,
        latest_start: i64,
        count: usize,
        now_ms: i64,
    ) -> Result<Replay, OpenError> {
        let (mut producers, from) = self.producers_as_of(latest_start, now_ms)?;
        let mut aborted = vec![Vec::new(); count];
        let mut skipped = Vec::new();
        let segments = self.segments[..count].iter().enumerate();
        for (at, segment) in segments.filter(|(_, segment)| segment.end_offset() > from) {
            let mut verifier = Verifier::new(segment).skipping_trusted().near(from)?;
            while let Some(item) = verifier.next_from(from)? {
                match item {
                    Item::Batch(position, header) => {
                        let marker = verifier.marker(position, &header).map_err(open_error)?;
                        let ended =
                            |marker| AbortedTransaction::ended_by(&producers, &header, marker);
                        aborted[at].extend(marker.and_then(ended));
                        producers.update(&header, marker, now_ms);
                    }
                    Item::Damage(damage) => skipped.push((at, undecided(&producers, &damage))),
                }
            }
        }
        Ok(Replay { producers, aborted, skipped })
    }
}
