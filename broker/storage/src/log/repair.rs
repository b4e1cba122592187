//! Repairs a segment by rewriting it with its damaged ranges replaced.
//!
//! 1. [`Log::plan_repair`] selects a closed, durable segment, under the log's lock.
//! 2. The caller fills the [`Patch`]es from other copies of the log.
//! 3. [`Repair::rewrite`] writes the intact batches, the patches and new indexes to a work directory.
//!    A range without a patch keeps its bytes, and stays damaged.
//! 4. [`Log::take_repaired`] renames the new files over the old ones, under the lock again.
//!
//! Compacted replicas differ in their bytes, so a patch cannot always be written in place. The new
//! segment covers the same offsets, and a crash leaves either it or the old one.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::BytesMut;
use planted_bugs::planted;
use protocol::records::{Batch, batches, empty_batches, patch_partition_leader_epoch};

use super::aborted::AbortedState;
use super::compaction::progress;
use super::error::{OpenError, ReadError};
use super::integrity::{Damage, Defect};
use super::patch::Patch;
use super::segment::{INDEX_SUFFIXES, LOG_SUFFIX, Segment, file_name};
use super::shared::{DirGuard, LogShared};
use super::unreadable::SkipUnreadable;
use super::verify::{Item, Verifier};
use super::walk::{Source, Walk};
use super::writer::{SegmentWriter, WRITE_BYTES};
use super::{AbortedTransaction, Log};
use crate::epochs::epoch_of;
use crate::{Disk, DiskError};

/// The work directory inside the log's directory.
pub(super) const WORK_DIR: &str = "repairing";
/// The most batches of one damaged range that are fetched by their own headers.
const MAX_REMNANTS: usize = 16;

/// A planned repair of one segment.
#[derive(Debug)]
pub struct Repair {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    shared: Arc<LogShared>,
    index_interval_bytes: u32,
    old: Arc<Segment>,
    /// The defect at planning time.
    defect: Option<Defect>,
    patches: Vec<Patch>,
    /// The log's truncation count at planning time.
    truncations: u64,
}

/// A rewritten segment, for [`Log::take_repaired`].
#[derive(Debug)]
pub struct Repaired {
    plan: Repair,
    new: Arc<Segment>,
    has_moved_batches: bool,
}

impl Repaired {
    /// Returns whether the patch differs from the damaged batches, in a segment from before
    /// `horizon_ms`. One of the two logs may then have dropped a tombstone that the other still needed.
    pub fn may_lack_tombstones(&self, horizon_ms: i64) -> bool {
        self.has_moved_batches && (0..horizon_ms).contains(&self.new.max_timestamp())
    }
}

impl Log {
    /// Returns whether a repair has to wait for [`Log::roll`] and a flush.
    #[doc(hidden)]
    pub fn repair_needs_flush(&self) -> bool {
        self.segments.iter().any(|it| it.integrity().needs_repair() && !self.is_replaceable(it))
    }

    /// Returns whether the active segment needs a repair, for which it must be closed.
    #[doc(hidden)]
    pub fn repair_needs_roll(&self) -> bool {
        self.active().integrity().needs_repair()
    }

    /// Plans the repair of the first closed, durable segment from the offset `from` that needs one.
    #[doc(hidden)]
    pub fn plan_repair(&self, from: i64) -> Option<Repair> {
        if self.failed {
            return None;
        }
        let mut later = self.segments.iter().filter(|it| it.base_offset() >= from);
        let old = later.find(|it| it.integrity().needs_repair() && self.is_replaceable(it))?;
        let all = self.damage();
        let patch = |damage: &Damage| {
            let adjacent = |end, next: &Damage| match next.offsets.start == end {
                true => next.offsets.end,
                false => end,
            };
            let intact_from = all.iter().fold(damage.offsets.end, adjacent);
            Patch::new(self, damage.offsets.clone(), intact_from)
        };
        Some(Repair {
            disk: Arc::clone(&self.disk),
            dir: self.dir.clone(),
            shared: Arc::clone(&self.shared),
            index_interval_bytes: self.config.index_interval_bytes,
            old: Arc::clone(old),
            defect: old.integrity().defect,
            patches: all.iter().filter(|damage| damage.path == old.path()).map(patch).collect(),
            truncations: self.truncations,
        })
    }

    fn is_replaceable(&self, segment: &Arc<Segment>) -> bool {
        !Arc::ptr_eq(segment, self.active())
            && segment.end_offset() <= self.recovery_point()
            && !self.unsynced.iter().any(|unsynced| Arc::ptr_eq(unsynced, segment))
    }

    /// Replaces a segment with its repaired copy, and rebuilds the state that derives from its batches.
    /// Returns `false` without changes if retention, compaction or truncation intervened.
    ///
    /// # Errors
    /// If a file operation fails. The log then rejects writes, as after [`Log::truncate_to`].
    #[doc(hidden)]
    pub fn take_repaired(&mut self, repaired: &Repaired, now_ms: i64) -> Result<bool, OpenError> {
        let plan = &repaired.plan;
        let shared = Arc::clone(&plan.shared);
        let Some(dir_guard) = self.writable_dir(&shared) else { return Ok(false) };
        let at = if self.truncations == plan.truncations {
            self.segments.iter().position(|segment| Arc::ptr_eq(segment, &plan.old))
        } else {
            None
        };
        if let Some(at) = at {
            let swapped = self.swap_repaired(&dir_guard, at, repaired, now_ms);
            swapped.inspect_err(|error| self.truncation_failed(error))?;
        }
        plan.disk.remove_dir(&plan.dir.join(WORK_DIR))?;
        Ok(at.is_some())
    }

    fn swap_repaired(
        &mut self,
        dir_guard: &DirGuard<'_>,
        at: usize,
        repaired: &Repaired,
        now_ms: i64,
    ) -> Result<(), OpenError> {
        let Repaired { plan, new, .. } = repaired;
        self.shared.failure().check(&self.dir)?;
        self.shared.drain_segments(std::slice::from_ref(&plan.old))?;
        // The derived files come first. If a crash keeps the old segment, they are correct for it too.
        self.segments[at] = Arc::clone(new);
        self.correct_epochs(dir_guard, repaired)?;
        self.rebuild_after_repair(at, plan, now_ms)?;
        if repaired.has_moved_batches {
            // The patch may have records that this log has already compacted away.
            progress::redo_from(&*self.disk, &self.dir, &self.shared, new.base_offset())?;
        }
        let aborted = new.aborted(|list| list.all().map(|all| (all, list.state())))?;
        let _files = dir_guard.files();
        replace_files(&*self.disk, &self.dir, &plan.old)?;
        self.segments[at] = Arc::new(self.reopen_repaired(repaired, aborted)?);
        Ok(())
    }

    /// Makes the leader epochs agree with the batches of a segment that has no damage left.
    fn correct_epochs(
        &mut self,
        dir_guard: &DirGuard<'_>,
        Repaired { plan, new, .. }: &Repaired,
    ) -> Result<(), DiskError> {
        let mut patched = plan.patches.iter().flat_map(|patch| &patch.batches).map(Batch::header);
        let are_wrong = plan.defect() == Some(Defect::LeaderEpochs)
            || patched
                .any(|it| self.epochs.epoch_of(it.base_offset) != Some(it.partition_leader_epoch));
        let found = new.integrity().clone();
        if are_wrong && found.damage.is_empty() {
            self.epochs.correct(plan.offsets(), &found.epochs);
            self.has_epochs_file = true;
            self.persist_epochs(dir_guard)?;
        }
        self.share_epochs();
        Ok(())
    }

    fn rebuild_after_repair(
        &mut self,
        at: usize,
        plan: &Repair,
        now_ms: i64,
    ) -> Result<(), OpenError> {
        let was_skipped = plan.old.integrity().undecided.is_some();
        let mut patched = plan.patches.iter().flat_map(|patch| &patch.batches);
        // Compaction drops the index entries of aborted transactions that a patch may bring back.
        let has_transactions = patched.any(|batch| batch.header().is_transactional());
        let compacted_to = if has_transactions { self.shared.compacted().to } else { i64::MIN };
        let mut is_any_stale = false;
        for (index, segment) in self.segments.iter().enumerate().skip(at) {
            let may_be_wrong = index == at && plan.has_wrong_txn_index();
            if was_skipped || may_be_wrong || segment.base_offset() < compacted_to {
                segment.aborted(|list| list.set_state(AbortedState::Stale));
                is_any_stale = true;
            }
        }
        if is_any_stale {
            self.rebuild_txn_indexes(now_ms)?;
        }
        if was_skipped {
            let replay = self.replay_producers(self.end_offset, self.segments.len(), now_ms)?;
            self.record_skipped(&replay.skipped);
            let before = std::mem::replace(&mut self.producers, replay.producers);
            self.producers.restore_ended(&before, self.end_offset);
        }
        Ok(())
    }

    /// Opens the new segment under its final name.
    fn reopen_repaired(
        &self,
        repaired: &Repaired,
        (aborted, state): (Vec<AbortedTransaction>, AbortedState),
    ) -> Result<Segment, DiskError> {
        let written = &repaired.new;
        let (segment, _) = Segment::open(&self.disk, &self.dir, written.base_offset(), true)?;
        if state == AbortedState::Stale {
            // An incomplete index has no file.
            segment.replace_aborted(&self.disk, &aborted)?;
        }
        segment.aborted(|list| list.set_state(state));
        segment.load_first_timestamp()?;
        segment.empty_batches.note(segment.len());
        let mut integrity = written.integrity().clone();
        integrity.distrust(0..u64::MAX);
        integrity.has_moved_batches =
            repaired.has_moved_batches || repaired.plan.old.integrity().has_moved_batches;
        for damage in &mut integrity.damage {
            segment.path().clone_into(&mut damage.path);
        }
        let undecided = integrity.undecided.take();
        *segment.integrity() = integrity;
        undecided.into_iter().for_each(|offsets| segment.mark_undecided(offsets));
        Ok(segment)
    }
}

/// Renames the files of the work directory over those of `old`.
fn replace_files(disk: &dyn Disk, dir: &Path, old: &Segment) -> Result<(), DiskError> {
    old.detach_indexes(disk)?;
    // A crash must not pair an old index with the new log file. Missing indexes are rebuilt.
    disk.sync_dir(dir)?;
    for suffix in [LOG_SUFFIX].into_iter().chain(INDEX_SUFFIXES) {
        let name = file_name(old.base_offset(), suffix);
        let new = dir.join(WORK_DIR).join(&name);
        if disk.exists(&new)? {
            disk.rename(&new, &dir.join(&name))?;
        }
        if suffix == LOG_SUFFIX {
            disk.sync_dir(dir)?;
        }
    }
    disk.sync_dir(dir)
}

impl Repair {
    /// Returns the segment's `.log` file.
    pub fn path(&self) -> &Path {
        self.old.path()
    }

    /// Returns the segment's offsets.
    pub fn offsets(&self) -> Range<i64> {
        self.old.base_offset()..self.old.end_offset()
    }

    /// Returns a fault that needs no other copy, such as a wrong index.
    pub fn defect(&self) -> Option<Defect> {
        self.defect
    }

    fn has_wrong_txn_index(&self) -> bool {
        matches!(self.defect(), Some(Defect::TransactionIndex | Defect::UnreadableIndex))
    }

    /// Returns one patch for each damaged range.
    pub fn patches(&mut self) -> &mut [Patch] {
        &mut self.patches
    }

    /// Reads the remnants of the damaged headers, for [`Patch::unconfirmed`] and
    /// [`Patch::suspect_read_offset`]. Blocks.
    pub fn read_remnants(&mut self) {
        let all = self.old.integrity().damage.clone();
        // Unlike the clean section, this bound survives an earlier repair.
        let compacted_to = self.shared.compacted().superseded_by;
        for patch in &mut self.patches {
            let damage = all.iter().find(|damage| damage.offsets == patch.offsets);
            let bases = damage.and_then(|damage| remnants(&self.old, damage));
            patch.remnants = bases.into_iter().flatten().map(|base| (base, None)).collect();
            patch.suspect = damage.and_then(|damage| suspect(&self.old, damage, compacted_to));
        }
    }

    /// Writes the new segment. Returns `None` if it would be no better, or if `is_stopped`. Blocks.
    ///
    /// # Errors
    /// If the old segment cannot be read, or the new one cannot be written.
    pub fn rewrite(self, is_stopped: &dyn Fn() -> bool) -> Result<Option<Repaired>, ReadError> {
        let shared = Arc::clone(&self.shared);
        // Leader epochs are corrected only from a segment without damage.
        let fixes_defect =
            self.defect.is_some_and(|it| it != Defect::LeaderEpochs || self.patches.is_empty());
        let has_effect = fixes_defect || self.patches.iter().any(Patch::has_effect);
        if !has_effect {
            return Ok(None);
        }
        let Some(_guard) = shared.lock_dir() else { return Ok(None) };
        let work = self.dir.join(WORK_DIR);
        self.disk.remove_dir(&work)?;
        self.disk.create_dir(&work)?;
        match self.write(&work, &|| is_stopped() || shared.is_released()) {
            Ok(Some((new, has_moved_batches))) => {
                // Otherwise the swap would wait for this with the log's lock.
                shared.drain_segments(std::slice::from_ref(&self.old))?;
                Ok(Some(Repaired { plan: self, new: Arc::new(new), has_moved_batches }))
            }
            failed => {
                // Free the space in case the disk is full.
                self.disk.remove_dir(&work)?;
                failed.map(|_| None)
            }
        }
    }

    /// Returns the new segment, and whether any batch has another position in it.
    fn write(
        &self,
        work: &Path,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<(Segment, bool)>, ReadError> {
        let new = Segment::create(&self.disk, work, self.old.base_offset())?;
        let mut output = SegmentWriter::new(&new, self.index_interval_bytes);
        let skipping = SkipUnreadable { disk: &*self.disk, segment: &self.old };
        let has_unreadable_bytes = self.old.integrity().has_unreadable_bytes;
        let source: &dyn Source = if has_unreadable_bytes { &skipping } else { self.old.file() };
        let mut verifier = Verifier::reading(&self.old, source);
        let mut has_moved_batches = false;
        while let Some(item) = verifier.next()? {
            if is_stopped() {
                return Ok(None);
            }
            match item {
                Item::Batch(position, header) => {
                    output.push(&verifier.read(position, &header)?)?;
                }
                Item::Damage(damage) => {
                    if let Some(rest) = self.replace(damage, &mut verifier, &mut output)? {
                        keep(source, rest, &mut output)?;
                    }
                }
            }
            has_moved_batches |= output.position() != verifier.position();
        }
        let old = self.old.integrity().clone();
        finish(output, old.end_offset, epoch_of(&old.epochs, old.end_offset - 1))?;
        // A wrong index is rebuilt later, from the batches.
        if !self.has_wrong_txn_index() {
            new.replace_aborted(&self.disk, &self.old.read_aborted(|list| list.all())?)?;
        }
        let (state, has_file) = self.old.aborted(|list| (list.state(), list.has_file()));
        new.aborted(|list| {
            list.set_state(state);
            if has_file {
                list.require_file();
            }
        });
        planted!(RepairedSegmentUnsynced, return Ok(new.seal().map(|()| Some((new, true)))?));
        new.sync()?;
        new.seal()?;
        self.disk.sync_dir(work)?;
        Ok(Some((new, has_moved_batches)))
    }

    /// Writes the patch for `damage`, and returns the part that stays damaged.
    fn replace(
        &self,
        mut damage: Damage,
        verifier: &mut Verifier<'_>,
        output: &mut SegmentWriter<'_>,
    ) -> Result<Option<Damage>, ReadError> {
        let Some(patch) = self.patches.iter().find(|patch| patch.offsets == damage.offsets) else {
            return Ok(Some(damage));
        };
        for batch in &patch.batches {
            output.push(batch.bytes())?;
            damage.offsets.start = batch.header().next_offset();
        }
        if patch.next_offset().is_none() {
            return Ok(None);
        }
        // Intact batches between two faults count as damaged until a patch leads up to them.
        while let Some((position, header)) = verifier.find_within(&damage)? {
            output.push(&verifier.read(position, &header)?)?;
            damage.bytes.start = position + header.size() as u64;
            damage.offsets.start = header.next_offset();
        }
        Ok((!damage.offsets.is_empty()).then_some(damage))
    }
}

/// Returns the base offsets and leader epochs in the headers of `damage`, if those account for all of its bytes.
fn remnants(segment: &Segment, damage: &Damage) -> Option<Vec<(i64, i32)>> {
    let mut walk = Walk::new(segment.file(), damage.bytes.start, damage.bytes.end);
    let mut bases = Vec::new();
    let mut left = damage.offsets.clone();
    while let Some(header) = walk.peek().ok()? {
        if !left.contains(&header.base_offset) || bases.len() == MAX_REMNANTS {
            return None;
        }
        bases.push((header.base_offset, header.partition_leader_epoch));
        left.start = header.next_offset();
        walk.skip(&header);
    }
    // A segment never ends with a gap, so its file must have been shortened.
    let is_shortened = damage.bytes.end == segment.len() && left.start != left.end;
    (!is_shortened).then_some(bases)
}

/// Returns the last batch of `damage`, if it has a valid CRC and a compacted gap can follow it.
fn suspect(segment: &Segment, damage: &Damage, compacted_to: i64) -> Option<Batch> {
    // Only a later batch shows that the missing offsets are not those of a shortened file.
    if damage.offsets.end > compacted_to || damage.bytes.end >= segment.len() {
        return None;
    }
    let bytes = Verifier::reading(segment, segment.file()).find_last(damage).ok()??;
    batches(bytes).next()?.ok()
}

/// Copies damaged bytes, which may be the only trace of their records.
fn keep(old: &dyn Source, damage: Damage, output: &mut SegmentWriter<'_>) -> Result<(), DiskError> {
    output.flush()?;
    let start = output.position();
    for at in damage.bytes.clone().step_by(WRITE_BYTES) {
        let mut chunk = vec![0; WRITE_BYTES.min((damage.bytes.end - at) as usize)];
        let filled = old.fill_at(&mut chunk, at)?;
        output.segment.append_all(&chunk[..filled], &[], 0)?;
    }
    let bytes = start..output.position();
    let integrity = &mut *output.segment.integrity();
    integrity.len = bytes.end;
    integrity.end_offset = damage.offsets.end;
    integrity.add_damage(Damage { bytes, ..damage });
    Ok(())
}

/// Ends the segment where the next one begins, even if the copy has compacted its last records.
fn finish(
    mut output: SegmentWriter<'_>,
    end_offset: i64,
    epoch: Option<i32>,
) -> Result<(), DiskError> {
    output.flush()?;
    let segment = output.segment;
    for batch in empty_batches(segment.end_offset()..end_offset, segment.max_timestamp()) {
        let mut batch = BytesMut::from(&batch[..]);
        if let Some(head) = batch.first_chunk_mut() {
            patch_partition_leader_epoch(head, epoch.unwrap_or(-1));
        }
        output.push(&batch)?;
    }
    output.flush()
}
