//! One log's access to the journal.

use std::sync::Arc;

use parking_lot::Mutex;
use planted_bugs::planted;

use super::Journal;
use super::generations::Generations;
use crate::DiskError;
use crate::buffered::Buffering;
use crate::segment_file::SegmentFile;

/// Creates a log's entries, and drains them before the log does anything but append.
///
/// A flush plans its entry under the log's lock and commits it later. Draining therefore also
/// invalidates the entries that are planned but not yet committed.
#[derive(Debug)]
pub(crate) struct Handle {
    journal: Arc<Journal>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The number of drains so far.
    epoch: u64,
    /// The last generation with an entry of the log, or 0.
    generation: u64,
    is_closed: bool,
}

/// A request to make a segment durable up to a position.
#[derive(Debug)]
pub struct Entry {
    handle: Arc<Handle>,
    epoch: u64,
    pub(super) segment: Arc<SegmentFile>,
    pub(super) end: u64,
}

impl Handle {
    pub(crate) fn new(journal: Arc<Journal>) -> Self {
        Self { journal, state: Mutex::default() }
    }

    pub(crate) fn buffering(&self) -> &Arc<Buffering> {
        &self.journal.buffering
    }

    /// Returns an entry for the current contents of `segment`, unless too much of it is new.
    pub(crate) fn entry(self: &Arc<Self>, segment: &Arc<SegmentFile>) -> Option<Entry> {
        let end = segment.len();
        (end - segment.durable_len() <= self.journal.max_entry_bytes).then(|| Entry {
            handle: Arc::clone(self),
            epoch: self.state.lock().epoch,
            segment: Arc::clone(segment),
            end,
        })
    }

    /// Checkpoints the journal until it has no entry of the log.
    pub(crate) fn drain(&self) -> Result<(), DiskError> {
        self.journal.checkpoint_through(self.invalidate_planned())
    }

    /// Checkpoints the journal until it has no entry of these segments.
    pub(crate) fn drain_segments<'a>(
        &self,
        segments: impl Iterator<Item = &'a SegmentFile>,
    ) -> Result<(), DiskError> {
        self.invalidate_planned();
        self.journal.checkpoint_through(segments.map(SegmentFile::generation).max().unwrap_or(0))
    }

    /// Drains the log's entries and declines all later ones.
    pub(crate) fn close(&self) -> Result<(), DiskError> {
        self.state.lock().is_closed = true;
        self.drain()
    }

    /// Returns the log's last generation.
    fn invalidate_planned(&self) -> u64 {
        let state = &mut *self.state.lock();
        state.epoch += 1;
        state.generation
    }
}

impl Entry {
    /// Returns whether the entry is for `journal`. A queued log may have moved to another directory.
    pub(super) fn is_for(&self, journal: &Journal) -> bool {
        std::ptr::eq(&*self.handle.journal, journal)
    }

    /// Assigns the entry to the active generation, so that a drain waits for its checkpoint. Returns
    /// `false` if the entry is no longer valid.
    pub(super) fn assign(&self, generations: &mut Generations<Arc<SegmentFile>>) -> bool {
        let state = &mut *self.handle.state.lock();
        let is_stale = state.is_closed || state.epoch != self.epoch;
        planted!(StaleEntryJournaled, is_stale => false);
        if is_stale {
            return false;
        }
        state.generation = generations.active();
        if self.segment.join_generation(state.generation) {
            generations.add_segment(Arc::clone(&self.segment));
        }
        true
    }
}
