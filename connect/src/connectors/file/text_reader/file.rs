//! Opens and observes files for [`rotation`](super::rotation), and applies its decisions.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

use super::super::identity::{Identity, Verdict};
use super::super::look::look;
use super::super::offset::Bookmark;
use super::handle::{FileId, Handle};
use super::rotation::Successor;
use super::siblings::{self, Name};
use super::{ReadError, Seen, TextReader};

/// The file in which the position was last valid.
#[derive(Debug)]
pub(super) enum Anchor {
    /// The file of the stored offset, which has not been found yet.
    Stored,
    Current,
    /// A file that was left, until it is known whether its successor is an edited copy.
    Previous(Option<Unread>),
}

/// The end of a file that was left, usually an unterminated line.
#[derive(Debug)]
pub(super) struct Unread {
    id: FileId,
    /// `None` if the file cannot be read.
    text: Option<String>,
}

impl TextReader {
    /// Observes the open files, and opens the file at the path if it is a different one. Returns
    /// whether the path exists.
    pub(super) fn follow_path(&mut self, now: Instant) -> Result<bool, ReadError> {
        if self.is_starting() {
            self.reopen_renamed(now);
        }
        self.refresh()?;
        // A file that appears at the path after the following check is modified later than this.
        let last_write = self.rotation.handles().map(|handle| handle.modified).max();
        let id = match std::fs::metadata(&self.path) {
            Ok(at_path) if at_path.is_file() => FileId::of(&at_path),
            Ok(_) => return Err(ReadError::NotAFile { path: self.path.clone() }),
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(false),
            Err(source) => return Err(ReadError::Io { path: self.path.clone(), source }),
        };
        if !self.rotation.is_readable(id) {
            match Handle::open(&self.path) {
                Ok(handle) if self.rotation.is_readable(handle.id) => {}
                Ok(handle) if self.is_starting() => self.rotation.start(handle, Successor::Unknown),
                Ok(handle) => self.rotation.push(handle, now),
                Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(false),
                Err(source) => return Err(ReadError::Io { path: self.path.clone(), source }),
            }
            if let Some(last_write) = self.last_write {
                self.watch_missed(last_write, now);
            }
            self.refresh()?;
        }
        let opened = || self.rotation.current().map(|current| current.modified);
        self.last_write = last_write.or_else(opened);
        Ok(true)
    }

    fn is_starting(&self) -> bool {
        matches!(self.anchor, Anchor::Stored) && self.rotation.current().is_none()
    }

    fn is_at_path(&self, id: FileId) -> bool {
        std::fs::metadata(&self.path).is_ok_and(|metadata| FileId::of(&metadata) == id)
    }

    /// Returns the present name of the current file, or the path if it has none in the directory.
    pub(super) fn current_path(&self) -> PathBuf {
        let renamed = self.rotation.current().filter(|current| !self.is_at_path(current.id));
        renamed
            .and_then(|current| siblings::path_of(&self.path, current.id))
            .unwrap_or_else(|| self.path.clone())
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
    /// so the content must match too, or the name and time if nothing was read.
    fn reopen_renamed(&mut self, now: Instant) {
        let Some(inode) = self.origin.inode else { return };
        let siblings = siblings::list(&self.path);
        let find = |inode: u64| siblings.iter().find(|sibling| sibling.id.inode == inode);
        if let Some(Bookmark { inode, position, checksum }) = self.origin.previous
            && !self.rotation.handles().any(|handle| handle.id.inode == inode)
            && let Some(sibling) = find(inode)
            && let Some(handle) =
                Handle::open_if_matches(&sibling.path, &Identity::stored(Some(checksum)), position)
        {
            self.rotation.watch(handle, position, now);
        }
        let open = |path: &Path| Handle::open_if_matches(path, &self.identity, self.position);
        let Some(sibling) = find(inode).filter(|it| !self.is_at_path(it.id)) else { return };
        let is_unread_rotation = self.position == 0
            && sibling.name == Name::Rotated
            && self.origin.modified.is_some_and(|modified| sibling.modified >= modified);
        let handle =
            if is_unread_rotation { Handle::open(&sibling.path).ok() } else { open(&sibling.path) };
        let Some(handle) = handle else { return };
        let successor = if sibling.name == Name::Rotated && handle.is_first_line(self.position) {
            // Every file of the rotation may start with this header.
            Successor::New
        } else if open(&self.path).is_some() {
            // The path has an edited copy, and the sibling is its backup.
            return;
        } else {
            Successor::Unknown
        };
        self.last_write = Some(handle.modified);
        self.anchor = Anchor::Current;
        self.rotation.start(handle, successor);
    }

    /// Stops reading the current file. The position is kept, because a copy may continue the file.
    pub(super) fn leave(&mut self) -> Option<Handle> {
        let handle = self.rotation.leave()?;
        self.clear_buffer();
        if matches!(self.anchor, Anchor::Current) {
            let text = handle.text(self.position..u64::MAX).ok();
            let has_unread = match &text {
                Some(text) => !text.trim().is_empty(),
                None => handle.length > self.position,
            };
            self.anchor = Anchor::Previous(has_unread.then_some(Unread { id: handle.id, text }));
        }
        Some(handle)
    }

    /// Leaves the current file if `error` means that another NFS host deleted it, and otherwise
    /// returns the error.
    pub(super) fn leave_if_stale(
        &mut self,
        error: ReadError,
        now: Instant,
    ) -> Result<Seen, ReadError> {
        let ReadError::Io { source, .. } = &error else { return Err(error) };
        if source.kind() != io::ErrorKind::StaleNetworkFileHandle {
            return Err(error);
        }
        let was_read = matches!(self.anchor, Anchor::Current);
        let handle = self.leave().ok_or(error)?;
        if !was_read {
            self.rotation.watch(handle, 0, now);
        }
        Ok(Seen::More)
    }

    /// Leaves the current file, whose end is in the buffer, for its successor.
    pub(super) fn switch(&mut self, now: Instant) {
        let position = self.position;
        let drained = position + self.buffer.len() as u64;
        if let Some(handle) = self.leave() {
            let inode = handle.id.inode;
            // An unterminated line is reported or found in a copy, so a restart must not report it.
            let checksum = self.checksum().filter(|_| drained == position);
            self.origin.previous = checksum.map(|checksum| Bookmark { inode, position, checksum });
            self.rotation.watch(handle, drained, now);
        }
        // Every file matches at position 0, so a match would not identify a copy.
        if self.rotation.advance(now) == Successor::New || position == 0 {
            self.rewind(now);
        }
    }

    /// Returns whether reading can continue. Rewinds to the start if the current file does not match
    /// what was read.
    pub(super) fn verify(&mut self, now: Instant) -> Result<bool, ReadError> {
        let Some(current) = self.rotation.current() else { return Ok(true) };
        let id = current.id;
        let sample = look(&current.file, self.position, self.identity.compared(self.position));
        let sample = sample.map_err(|e| self.io(e))?;
        match self.identity.judge(self.position, sample, now) {
            Verdict::Same => {
                if matches!(self.anchor, Anchor::Stored) {
                    self.watch_rotated_since_offset(now);
                }
                self.anchor_to_current();
                Ok(true)
            }
            Verdict::Unclear => {
                self.clear_buffer();
                Ok(false)
            }
            // A renamed file that is overwritten, as by `shred`, has no new lines.
            Verdict::Other if matches!(self.anchor, Anchor::Current) && !self.is_at_path(id) => {
                self.anchor = Anchor::Previous(None);
                self.leave();
                self.report_if_rotated();
                Ok(false)
            }
            Verdict::Other => {
                self.rewind(now);
                Ok(true)
            }
        }
    }

    fn anchor_to_current(&mut self) {
        self.anchor = Anchor::Current;
        self.origin.inode = self.rotation.current().map(|current| current.id.inode);
        self.origin.modified = self.rotation.current().map(|current| current.modified);
    }

    fn rewind(&mut self, now: Instant) {
        if let Anchor::Previous(unread) = &self.anchor {
            if let Some(Unread { id, text }) = unread
                && !text.as_ref().is_some_and(|text| self.is_repeated(text))
            {
                self.report(*id, self.position);
            }
        } else if let Some(rotated) = self.find_rotated() {
            self.watch_rotated(rotated, now);
        } else if matches!(self.anchor, Anchor::Stored) {
            self.report_if_rotated();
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
        self.anchor_to_current();
        self.garbled = None;
        self.position = 0;
        self.is_manual_position = false;
        self.identity = Identity::default();
    }
}
