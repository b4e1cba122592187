//! The moment at which a rewritten segment becomes the log's, under its lock.

use std::ops::Range;
use std::sync::Arc;

use super::progress::Progress;
use super::{Compacted, progress, swap};
use crate::DiskError;
use crate::log::aborted::AbortedState;
use crate::log::open::open_error;
use crate::log::read::read_error;
use crate::log::segment::Segment;
use crate::log::{Log, OpenError};

impl Log {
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
