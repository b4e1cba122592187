//! Compaction: of the records of a key only the newest stays (`cleanup.policy=compact`).
//!
//! A run is planned under the log's lock ([`Log::plan_compaction`]) and works without it, on closed segments that are committed and
//! durable. Each rewritten group of segments takes its place under the lock again ([`Log::take_compacted`]).
//!
//! Of transactions that were aborted no record stays. A marker stays as long as any batch of its transaction, and then for
//! `delete.retention.ms`, so that a reader who is under way finds it.
//!
//! What stays as it was: offsets, the order of records, the last sequence number of each producer, and that a segment ends where the
//! next one begins; a batch without records may say the last two. A crash at any point leaves the old segments or the new one
//! ([`swap`]).
//!
//! Source: Kafka's `Cleaner`; KIP-534 (tombstones), KIP-354 (`max.compaction.lag.ms`).
//!
//! The moment at which a rewritten segment becomes the log's, under its lock.

mod batches;
mod keys;
mod outcomes;
pub(super) mod progress;
mod rewrite;
pub(super) mod swap;

use std::collections::HashMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

use super::aborted::AbortedState;
use super::open::open_error;
use super::read::read_error;
use super::segment::Segment;
use super::{
    AbortedSearch, AbortedTransaction, Log, LogConfig, LogShared, OffsetPosition, OpenError,
};
use crate::producers::LastBatch;
use crate::{Disk, DiskError};
use outcomes::Outcomes;
use progress::Progress;

pub use keys::KeyOffsets;
pub use rewrite::Compacted;

/// When a log is compacted; the names are Kafka's topic configs.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CompactionRules {
    /// `min.cleanable.dirty.ratio`: of the bytes that can be compacted so many are new.
    pub min_dirty_ratio: f64,
    /// `min.compaction.lag.ms`: younger records stay.
    pub min_lag_ms: i64,
    /// `max.compaction.lag.ms`: older records do not wait for the ratio.
    pub max_lag_ms: i64,
    /// `delete.retention.ms`: how long tombstones stay after the first run that has seen them.
    pub delete_retention_ms: i64,
}

/// A run that is worth while. Drop it, or work it off with [`Compaction::index`] and [`Compaction::next_group`].
#[derive(Debug)]
pub struct Compaction {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    shared: Arc<LogShared>,
    config: LogConfig,
    /// All that may be rewritten, oldest first.
    segments: Vec<Closed>,
    /// Records before it were compacted among themselves.
    dirty_from: i64,
    dirty_ratio: f64,
    /// The last of each producer: it says how its sequence numbers go on, and which epoch it has.
    producers: HashMap<i64, LastBatch>,
    aborted: Aborted,
    /// On the way through the segments that are written anew.
    outcomes: Option<Outcomes>,
    /// Tombstones whose time is up go.
    now_ms: i64,
    /// When those may go that are seen for the first time.
    horizon_ms: i64,
    /// Truncations of the log before the plan.
    truncations: u64,
    /// Bytes of batches that were read and written.
    moved: Arc<AtomicU64>,
}

/// The aborted transactions with batches in the segments. They are looked up before any of these is replaced.
#[derive(Debug)]
struct Aborted {
    search: AbortedSearch,
    found: OnceLock<Vec<AbortedTransaction>>,
}

/// A segment that gets no more batches, and where it ends: there the next one begins.
#[derive(Debug, Clone)]
struct Closed {
    segment: Arc<Segment>,
    end: i64,
}

impl Compaction {
    /// How much of what can be compacted is new: the log with the largest share comes first.
    pub fn dirty_ratio(&self) -> f64 {
        self.dirty_ratio
    }

    /// Bytes of batches that this run has read and written, as of when they are looked at: for whoever slows it down.
    pub fn moved_bytes(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.moved)
    }
}

impl Log {
    /// Compaction has dropped records for newer ones, all of which are before this offset. A log that is cut further back has neither.
    pub fn superseded_by(&self) -> i64 {
        self.shared.compacted().superseded_by
    }

    /// Plans a run, if there is enough to do. `stable`: what lies behind it is not committed, or not decided yet, and stays; so does the
    /// segment in which it is.
    pub fn plan_compaction(
        &self,
        rules: CompactionRules,
        stable: OffsetPosition,
        now_ms: i64,
    ) -> Option<Compaction> {
        let ends = self.segments.iter().skip(1).map(|next| next.base_offset());
        let closed = self.segments.iter().zip(ends);
        let closed = closed.map(|(segment, end)| Closed { segment: Arc::clone(segment), end });
        let may_go = |of: &Closed| {
            of.end <= stable.offset
                && of.segment.base_offset() < stable.segment_base
                && of.end <= self.recovery_point()
                && (rules.min_lag_ms <= 0 || is_older(&of.segment, now_ms, rules.min_lag_ms))
        };
        let segments: Vec<_> = closed.take_while(may_go).collect();
        let dirty_from = self.shared.compacted().to;
        let first_dirty = segments.iter().position(|of| of.end > dirty_from)?;
        let bytes = |of: &[Closed]| of.iter().map(|of| of.segment.len()).sum::<u64>();
        let dirty_ratio = bytes(&segments[first_dirty..]) as f64 / bytes(&segments).max(1) as f64;
        let oldest = segments[first_dirty].segment.first_timestamp();
        let is_late = oldest >= 0 && now_ms.saturating_sub(oldest) > rules.max_lag_ms;
        let (first, end) = (segments[0].segment.base_offset(), segments[segments.len() - 1].end);
        (dirty_ratio > rules.min_dirty_ratio || is_late).then(|| Compaction {
            aborted: Aborted { search: self.aborted_between(first, end), found: OnceLock::new() },
            outcomes: None,
            moved: Arc::default(),
            disk: Arc::clone(&self.disk),
            dir: self.dir.clone(),
            shared: Arc::clone(&self.shared),
            config: self.config.clone(),
            segments,
            dirty_from,
            dirty_ratio,
            producers: self.producers.last_batches(),
            now_ms,
            horizon_ms: now_ms.saturating_add(rules.delete_retention_ms),
            truncations: self.truncations,
        })
    }

    /// Lets a rewritten segment take the place of the old ones. `false`, and nothing is changed, when some of these are gone meanwhile,
    /// by retention, or when the log was truncated.
    ///
    /// # Errors
    /// When files cannot be written, renamed or removed: no writes are taken any more then, as after [`Log::truncate_to`]. But where only
    /// room was missing ([`DiskError::is_transient`]) nothing is changed.
    pub fn take_compacted(&mut self, compacted: &Compacted) -> Result<bool, OpenError> {
        let shared = Arc::clone(&self.shared);
        let Some(folder) = self.writable_folder(&shared) else { return Ok(false) };
        let Some(range) = self.place_of(compacted) else {
            swap::drop_work(&*self.disk, &self.dir)?;
            return Ok(false);
        };
        if let Err(error) = self.prepare_for(compacted) {
            let error = self.disk_failed(error);
            // On a full disk others need the room.
            swap::drop_work(&*self.disk, &self.dir)?;
            return Err(error.into());
        }
        let files = folder.files();
        let new = match shared.failure().check(&self.dir) {
            Ok(()) => self.put_in_place(compacted),
            Err(error) => Err(error.into()),
        };
        drop(files);
        match new {
            Ok(new) => {
                self.segments.splice(range, [Arc::new(new)]);
                // Records of an aborted transaction would be read as if it had been committed once it is no longer listed.
                self.hot.forget_before(compacted.end);
                Ok(true)
            }
            Err(error) => {
                self.truncation_failed(&error);
                Err(error)
            }
        }
    }

    /// Where the old segments are, if they all are there, with the one that follows. One that was truncated meanwhile may have got other
    /// records since, up to the same offset.
    fn place_of(&self, compacted: &Compacted) -> Option<Range<usize>> {
        let old = &compacted.old;
        let at = self.segments.iter().position(|of| Arc::ptr_eq(of, &old[0]))?;
        let range = at..at + old.len();
        let present = self.segments.get(range.clone())?;
        let are_there = present.iter().zip(old).all(|(one, old)| Arc::ptr_eq(one, old));
        let next = self.segments.get(range.end)?;
        let is_as_planned = self.truncations == compacted.truncations;
        (is_as_planned && are_there && next.base_offset() == compacted.end).then_some(range)
    }

    /// Writes what must be on the disk before the old segments go, and what a full disk may refuse.
    fn prepare_for(&mut self, compacted: &Compacted) -> Result<(), DiskError> {
        if !compacted.has_snapshot {
            self.keep_producers(compacted.end)?;
        }
        self.lists_from = self.note_list(compacted.old[0].base_offset(), compacted.has_list)?;
        Ok(())
    }

    /// Changes the files; gives the new segment.
    fn put_in_place(&self, compacted: &Compacted) -> Result<Segment, OpenError> {
        let Compacted { old, end, progress: reached, .. } = compacted;
        // First: after a crash the older records of a key may be gone.
        let superseding = Progress { to: 0, ..*reached };
        progress::raise(&*self.disk, &self.dir, &self.shared, superseding)?;
        swap::replace(&*self.disk, &self.dir, old, *end)?;
        progress::raise(&*self.disk, &self.dir, &self.shared, *reached)?;
        let (new, _) = Segment::open(&self.disk, &self.dir, old[0].base_offset(), true)?;
        // Where it has no list there is nothing to list, yet.
        new.aborted(|list| list.set_state(AbortedState::Known));
        new.load_first_timestamp().map_err(|error| open_error(read_error(&new, 0, error)))?;
        Ok(new)
    }
}

/// Whether all records of a segment are older than this. One without timestamps is as old as its file.
fn is_older(segment: &Segment, now_ms: i64, age_ms: i64) -> bool {
    let newest = match segment.max_timestamp() {
        0.. => Some(segment.max_timestamp()),
        _ => segment.file().modified_ms().ok().flatten(),
    };
    newest.is_some_and(|newest| now_ms.saturating_sub(newest) > age_ms)
}
