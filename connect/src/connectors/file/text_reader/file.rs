//! Opens and observes files for [`rotation`](super::rotation), and finds the bytes that it skips.

use std::io;
use std::time::{Instant, SystemTime};

use super::super::identity::{Identity, Verdict, most};
use super::super::look::{look, read_at};
use super::super::offset::Bookmark;
use super::handle::{FileId, Handle};
use super::rotation::{MAX_FILES, Successor};
use super::siblings::{self, Name, Sibling};
use super::{ReadError, Skipped, TextReader};

/// Length of `\r\n` in UTF-16.
const MAX_ENDING_BYTES: usize = 4;

/// The file that was left at a switch, until it is known whether its successor is an edited copy.
#[derive(Debug)]
pub(super) struct Predecessor {
    handle: Handle,
    /// The position of its unterminated last line, which only a copy continues.
    unterminated: Option<u64>,
}

impl TextReader {
    /// Observes the open files, and opens the file at the path if it is a different one. Returns
    /// whether the path exists.
    pub(super) fn follow_path(&mut self, now: Instant) -> Result<bool, ReadError> {
        if self.rotation.current().is_none() {
            self.reopen_renamed(now);
        }
        self.refresh()?;
        // A file that appears at the path after the following check is modified later than this.
        let last_write = self.rotation.handles().map(|handle| handle.modified).max();
        let id = match std::fs::metadata(&self.path) {
            Ok(at_path) if at_path.is_file() => FileId::of(&at_path),
            Ok(_) => return Err(ReadError::NotAFile { path: self.path.clone() }),
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(false),
            Err(e) => return Err(self.io(e)),
        };
        if !self.is_readable(id) {
            match Handle::open(&self.path) {
                Ok(handle) if self.is_readable(handle.id) => {}
                Ok(handle) => self.rotation.push(handle, now),
                Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(false),
                Err(e) => return Err(self.io(e)),
            }
            self.watch_missed(now);
            self.refresh()?;
        }
        let opened = || self.rotation.current().map(|current| current.modified);
        self.last_write = last_write.or_else(opened);
        Ok(true)
    }

    fn is_readable(&self, id: FileId) -> bool {
        self.rotation.readable().any(|handle| handle.id == id)
    }

    fn is_open(&self, id: FileId) -> bool {
        self.rotation.handles().any(|handle| handle.id == id)
    }

    fn refresh(&mut self) -> Result<(), ReadError> {
        // NFS cannot observe a file that another host deleted. Such a file no longer changes.
        let result = self.rotation.newest_first().try_for_each(|handle| match handle.refresh() {
            Err(e) if e.kind() == io::ErrorKind::StaleNetworkFileHandle => Ok(()),
            result => result,
        });
        result.map_err(|e| self.io(e))
    }

    /// Reopens the files that the stored offset names, under their present names. Inodes are reused,
    /// so the content must match too.
    fn reopen_renamed(&mut self, now: Instant) {
        let Some(inode) = self.origin.inode else { return };
        let siblings = siblings::list(&self.path);
        let find = |inode: u64| siblings.iter().find(|sibling| sibling.id.inode == inode);
        if let Some(Bookmark { inode, position, checksum }) = self.origin.previous
            && !self.rotation.handles().any(|handle| handle.id.inode == inode)
            && let Some(sibling) = find(inode)
            && let Some(handle) =
                sibling.open_if_matches(&Identity::stored(Some(checksum)), position)
        {
            self.rotation.watch(handle, position, now);
        }
        let is_at_path =
            std::fs::metadata(&self.path).is_ok_and(|it| FileId::of(&it).inode == inode);
        if !is_at_path
            && let Some(sibling) = find(inode)
            && let Some(handle) = sibling.open_if_matches(&self.identity, self.position)
        {
            self.last_write = Some(handle.modified);
            self.rotation.resume(handle, sibling.name == Name::Rotated);
        }
    }

    /// Watches the files that were created and rotated between two checks of the path. Only their
    /// names and times relate them to the path, which is too little to deliver their lines.
    fn watch_missed(&mut self, now: Instant) {
        let Some(last_write) = self.last_write else { return };
        let is_missed = |sibling: &Sibling| {
            sibling.name == Name::Rotated
                && (sibling.modified > last_write || sibling.length == 0)
                && !self.is_open(sibling.id)
        };
        let siblings = siblings::list(&self.path).into_iter();
        let missed: Vec<_> = siblings.filter(is_missed).take(MAX_FILES / 2).collect();
        let is_deleted = self.rotation.current().is_some_and(|current| current.is_deleted);
        for sibling in missed {
            let is_backup =
                is_deleted && sibling.open_if_matches(&self.identity, self.position).is_some();
            if !is_backup && let Ok(handle) = Handle::open(&sibling.path) {
                self.rotation.watch(handle, 0, now);
            }
        }
    }

    /// Leaves the current file, whose end is in the buffer, for its successor.
    pub(super) fn switch(&mut self, now: Instant) {
        let Some(handle) = self.rotation.current().cloned() else { return };
        let position = self.position;
        let drained = position + self.buffer.len() as u64;
        let unterminated = (self.buffer.len() > self.mark()).then_some(position);
        self.origin.previous =
            self.checksum().map(|checksum| Bookmark { inode: handle.id.inode, position, checksum });
        self.predecessor = Some(Predecessor { handle, unterminated });
        self.clear_buffer();
        if self.rotation.switch(drained, now) == Successor::New {
            self.rewind(now);
        }
    }

    /// Returns whether the open file matches what was read. Rewinds to the start if it was
    /// replaced.
    pub(super) fn is_same(&mut self, now: Instant) -> Result<bool, ReadError> {
        let Some(current) = self.rotation.current() else { return Ok(false) };
        let inode = current.id.inode;
        let sample = look(&current.file, self.position, self.identity.compared(self.position));
        let sample = sample.map_err(|e| self.io(e))?;
        let modified = sample.modified;
        match self.identity.judge(self.position, sample, now) {
            Verdict::Same => {
                if self.predecessor.take().is_some_and(|it| it.unterminated.is_some()) {
                    // The copy continues that line, so a restart must not report it.
                    self.origin.previous = None;
                }
                self.origin.inode = Some(inode);
                self.verified_write = modified;
                Ok(true)
            }
            Verdict::Unclear => {
                self.clear_buffer();
                Ok(false)
            }
            Verdict::Other => {
                self.rewind(now);
                Ok(true)
            }
        }
    }

    fn rewind(&mut self, now: Instant) {
        let inode = self.rotation.current().map(|current| current.id.inode);
        match self.predecessor.take() {
            Some(Predecessor { handle, unterminated: Some(position) }) => {
                self.rotation.watch(handle, position, now);
            }
            Some(_) => {}
            // The offset's file was not found at the start, and no other can stand in for it.
            None if self.origin.inode.is_some() && self.origin.inode != inode => {
                if siblings::list(&self.path).iter().any(|sibling| sibling.name != Name::Other) {
                    self.skipped.push(Skipped::Unknown { position: self.position });
                }
            }
            None => {
                if let Some(handle) = self.find_rotated() {
                    self.rotation.watch(handle, self.position, now);
                }
            }
        }
        if self.position > 0 {
            tracing::warn!(
                file = %self.path.display(),
                position = self.position,
                "the file was truncated or replaced by another; reading it from its start"
            );
            self.replaced_at = Some(self.position);
        }
        self.clear_buffer();
        self.origin.inode = inode;
        self.verified_write = self.rotation.current().map(|current| current.modified);
        self.garbled = None;
        self.position = 0;
        self.identity = Identity::default();
    }

    /// Finds a file such as `app.log.1` that has what was read of `app.log`, after a copy and
    /// truncation or for an offset without an inode.
    fn find_rotated(&self) -> Option<Handle> {
        // Older files can start with the same bytes, such as a CSV header. The last modified match
        // is the rotated file, unless it is older than what was read.
        let is_only_start = self.position == most(self.position) as u64;
        let oldest =
            self.verified_write.filter(|_| is_only_start).unwrap_or(SystemTime::UNIX_EPOCH);
        siblings::list(&self.path)
            .iter()
            .filter(|sibling| sibling.modified >= oldest && !self.is_readable(sibling.id))
            .find_map(|sibling| sibling.open_if_matches(&self.identity, self.position))
    }

    /// Records the watched files that have skipped bytes, and closes those whose time is over.
    pub(super) fn check_watched(&mut self, now: Instant) {
        for (handle, position) in self.rotation.take_grown() {
            if has_only_line_ending(&handle, position) {
                let length = handle.length;
                self.rotation.watch(handle, length, now);
                continue;
            }
            let sibling = siblings::list(&self.path).into_iter().find(|it| it.id == handle.id);
            self.skipped.push(Skipped::Bytes { file: sibling.map(|it| it.path), position });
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
