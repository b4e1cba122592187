//! Finds the bytes that a rotation skips.

use std::time::{Instant, SystemTime};

use super::super::identity::most;
use super::super::look::read_at;
use super::handle::{FileId, Handle};
use super::rotation::MAX_FILES;
use super::siblings::{self, Name, Sibling};
use super::{CHUNK_BYTES, Skipped, TextReader};

/// Length of `\r\n` in UTF-16.
const MAX_ENDING_BYTES: usize = 4;

impl TextReader {
    /// Watches the files that were created and rotated after `last_write` without being seen at the
    /// path. Only their names and times relate them to it, which is too little to deliver their
    /// lines.
    pub(super) fn watch_missed(&mut self, last_write: SystemTime, now: Instant) {
        let is_missed = |sibling: &Sibling| {
            sibling.name == Name::Rotated
                && (sibling.modified > last_write || sibling.length == 0)
                && !self.rotation.is_open(sibling.id)
        };
        let siblings = siblings::list(&self.path).into_iter();
        let missed: Vec<_> = siblings.filter(is_missed).take(MAX_FILES / 2).collect();
        let is_deleted = self.rotation.current().is_some_and(|current| current.is_deleted);
        for Sibling { path, .. } in missed {
            let is_backup = is_deleted
                && Handle::open_if_matches(&path, &self.identity, self.position).is_some();
            if !is_backup && let Ok(handle) = Handle::open(&path) {
                self.rotation.watch(handle, 0, now);
            }
        }
    }

    /// Watches the files that were rotated after the offset was stored, if it covers at most a
    /// header. Every file of the rotation matches such an offset, so the checksum detects nothing.
    pub(super) fn watch_rotated_since_offset(&mut self, now: Instant) {
        let current = self.rotation.current();
        let Some(current) = current.filter(|it| it.is_first_line(self.position)) else { return };
        let Ok(header) = current.text(0..self.position) else { return };
        let Ok(start) = current.text(0..u64::MAX) else { return };
        let mut later = siblings::list(&self.path);
        later.retain(|it| self.origin.precedes(it.modified) && !self.rotation.is_open(it.id));
        // A first line may be unique, and then its match proves that nothing was rotated.
        if self.position == 0 && later.iter().any(|it| it.name == Name::Compressed) {
            self.skipped.push(Skipped::Unknown { position: 0 });
        }
        for sibling in later.iter().filter(|it| it.name == Name::Rotated).take(MAX_FILES / 2) {
            let Ok(handle) = Handle::open(&sibling.path) else { continue };
            let Ok(text) = handle.text(0..u64::MAX) else { continue };
            let is_backup = start.starts_with(&text);
            if text.starts_with(&header) && !is_backup {
                self.rotation.watch(handle, self.position, now);
            }
        }
    }

    /// Keeps [`Self::watch_rotated_since_offset`] from reporting the files that exist now. A late
    /// write or a compression can make them newer than their empty replacement.
    pub(super) fn exclude_earlier_rotations(&mut self) {
        let newest = siblings::list(&self.path).into_iter().find(|it| it.name != Name::Other);
        self.origin.modified = self.origin.modified.max(newest.map(|it| it.modified));
    }

    /// Finds a file such as `app.log.1` that has what was read of `app.log`, after a copy and
    /// truncation or for an offset without an inode.
    pub(super) fn find_rotated(&self) -> Option<Handle> {
        // Older files can start with the same bytes, such as a CSV header. The last modified match
        // is the rotated file, unless it is older than what was read.
        let is_only_start = self.position == most(self.position) as u64;
        let oldest =
            self.origin.modified.filter(|_| is_only_start).unwrap_or(SystemTime::UNIX_EPOCH);
        siblings::list(&self.path)
            .iter()
            .filter(|sibling| sibling.modified >= oldest && !self.rotation.is_readable(sibling.id))
            .find_map(|it| Handle::open_if_matches(&it.path, &self.identity, self.position))
    }

    /// Watches the result of [`Self::find_rotated`], and the files that were rotated after it.
    pub(super) fn watch_rotated(&mut self, rotated: Handle, now: Instant) {
        let unread = rotated.text(self.position..u64::MAX);
        let is_backup = unread.is_ok_and(|text| self.is_repeated(&text));
        let position = if is_backup { rotated.length } else { self.position };
        let last_write = rotated.modified;
        self.rotation.watch(rotated, position, now);
        self.watch_missed(last_write, now);
    }

    /// Returns whether `text` starts a line near the end of the current file, as the end of a file
    /// does in its edited copy.
    pub(super) fn is_repeated(&self, text: &str) -> bool {
        let Some(current) = self.rotation.current() else { return false };
        let end = current.text(current.length.saturating_sub(CHUNK_BYTES as u64)..current.length);
        end.is_ok_and(|end| end.starts_with(text) || end.contains(&format!("\n{text}")))
    }

    /// Reports that what was read is gone, if a rotation and not an edit is the likely cause.
    pub(super) fn report_if_rotated(&mut self) {
        let Some(last_read) = self.origin.modified else { return };
        // Compression can keep the modification time of the file that was being read.
        let is_rotated = siblings::list(&self.path).iter().any(|sibling| {
            sibling.name != Name::Other
                && sibling.modified >= last_read
                && !self.rotation.is_open(sibling.id)
        });
        if is_rotated {
            self.skipped.push(Skipped::Unknown { position: self.position });
        }
    }

    pub(super) fn report(&mut self, id: FileId, position: u64) {
        let file = siblings::path_of(&self.path, id);
        self.skipped.push(Skipped::Bytes { file, position });
    }

    /// Reports the watched files that have skipped bytes, and closes those whose time is over.
    pub(super) fn check_watched(&mut self, now: Instant) {
        for (handle, position) in self.rotation.take_grown() {
            if has_only_line_ending(&handle, position) {
                let length = handle.length;
                self.rotation.watch(handle, length, now);
            } else {
                self.report(handle.id, position);
            }
        }
        self.rotation.close_expired(now);
        self.origin.previous.take_if(|previous| !self.rotation.is_watching(previous.inode));
    }
}

/// Returns whether the bytes from `position` on contain no text.
fn has_only_line_ending(handle: &Handle, position: u64) -> bool {
    let mut rest = [0; MAX_ENDING_BYTES + 1];
    read_at(&handle.file, &mut rest, position).is_ok_and(|length| {
        length <= MAX_ENDING_BYTES && rest.iter().all(|byte| matches!(byte, 0 | b'\r' | b'\n'))
    })
}
