//! Decides which open file to read and when to switch, without I/O.
//!
//! logrotate renames a file, creates an empty replacement, and only then signals the writer. A file
//! therefore passes through three states:
//!
//! 1. *Pending* from when it is seen at the path. It is open, so a further rotation cannot hide it.
//! 2. *Current* while it is read. This ends when it is drained and a pending file has data.
//! 3. *Watched* for [`WATCH_PERIOD`], because another process of the writer may still append to it.
//!    Such lines are reported and not read, since an offset has a position in only one file.
//!
//! # Invariants
//!
//! - A pending or current file is watched before it is closed, unless it is deleted or overwritten.
//! - The caller observes files from the newest to the oldest, and drains the current one after that.
//!   A single writer has thus finished every file that a switch leaves behind.

use std::collections::VecDeque;
use std::time::{Duration, Instant, SystemTime};

use super::super::identity::QUIET_PERIOD;
use super::handle::{FileId, Handle};

/// Time for which a file is watched. An open file keeps its disk space even if it is deleted.
pub(super) const WATCH_PERIOD: Duration = Duration::from_secs(300);

/// Maximum number of pending files, and of watched files.
pub(super) const MAX_FILES: usize = 32;

/// The open files of one path.
#[derive(Debug, Default)]
pub(super) struct Rotation {
    current: Option<Handle>,
    /// The relation of the next file to the current one.
    successor: Successor,
    /// Set while the current file is deleted and drained.
    idle: Option<Idle>,
    /// Oldest first.
    pending: VecDeque<Pending>,
    /// Oldest first.
    watched: VecDeque<Watched>,
}

#[derive(Debug)]
struct Idle {
    length: u64,
    until: Instant,
}

#[derive(Debug)]
struct Pending {
    handle: Handle,
    /// The modification time that the file had when it was opened, if it was empty.
    empty_since: Option<SystemTime>,
}

impl Pending {
    /// Compares modification times, which do not depend on how often the file is polled.
    fn stayed_empty(&self) -> bool {
        let duration = self.empty_since.and_then(|at| self.handle.modified.duration_since(at).ok());
        duration.is_some_and(|duration| duration >= QUIET_PERIOD)
    }
}

#[derive(Debug)]
struct Watched {
    handle: Handle,
    /// The position from which bytes count as skipped.
    position: u64,
    until: Instant,
    is_reported: bool,
}

/// The relation of a file to the one that it replaced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Successor {
    /// A new file, even if its content repeats. An editor's copy is empty only briefly.
    New,
    /// Possibly an edited copy. The content decides.
    #[default]
    Unknown,
}

impl Rotation {
    pub(super) fn current(&self) -> Option<&Handle> {
        self.current.as_ref()
    }

    pub(super) fn handles(&self) -> impl Iterator<Item = &Handle> {
        self.readable().chain(self.watched.iter().map(|watched| &watched.handle))
    }

    /// Returns the current and pending files.
    fn readable(&self) -> impl Iterator<Item = &Handle> {
        self.current.iter().chain(self.pending.iter().map(|pending| &pending.handle))
    }

    pub(super) fn is_readable(&self, id: FileId) -> bool {
        self.readable().any(|handle| handle.id == id)
    }

    pub(super) fn is_open(&self, id: FileId) -> bool {
        self.handles().any(|handle| handle.id == id)
    }

    /// Returns the files in the order in which they must be observed.
    pub(super) fn newest_first(&mut self) -> impl Iterator<Item = &mut Handle> {
        let pending = self.pending.iter_mut().rev().map(|pending| &mut pending.handle);
        let watched = self.watched.iter_mut().rev().map(|watched| &mut watched.handle);
        pending.chain(&mut self.current).chain(watched)
    }

    /// Sets the first file to read.
    pub(super) fn start(&mut self, handle: Handle, successor: Successor) {
        self.watched.retain(|watched| watched.handle.id != handle.id);
        self.current = Some(handle);
        self.successor = successor;
    }

    /// Adds a file that appeared at the path.
    pub(super) fn push(&mut self, handle: Handle, now: Instant) {
        self.watched.retain(|watched| watched.handle.id != handle.id);
        if self.pending.len() >= MAX_FILES {
            let empty = self.pending.iter().position(|pending| pending.handle.length == 0);
            if let Some(evicted) = self.pending.remove(empty.unwrap_or(0)) {
                self.watch(evicted.handle, 0, now);
            }
        }
        let empty_since = (handle.length == 0).then_some(handle.modified);
        self.pending.push_back(Pending { handle, empty_since });
    }

    /// Returns whether to switch once the current file is drained.
    pub(super) fn has_successor(&self) -> bool {
        self.pending.iter().any(|pending| pending.handle.length > 0)
    }

    /// Records that the current file is drained. Returns whether it is deleted and has not grown for
    /// [`WATCH_PERIOD`].
    pub(super) fn record_drained(&mut self, now: Instant) -> bool {
        let Some(Handle { is_deleted: true, length, .. }) = self.current else { return false };
        self.idle.take_if(|idle| idle.length != length);
        self.idle.get_or_insert(Idle { length, until: now + WATCH_PERIOD }).until <= now
    }

    /// Removes the current file.
    pub(super) fn leave(&mut self) -> Option<Handle> {
        self.idle = None;
        self.current.take()
    }

    /// Makes the oldest pending file that has data the current one, after [`Self::leave`].
    pub(super) fn advance(&mut self, now: Instant) -> Successor {
        let mut is_new = std::mem::take(&mut self.successor) == Successor::New;
        while let Some(next) = self.pending.pop_front() {
            if next.handle.length == 0 {
                // An editor does not leave an empty file behind.
                is_new = true;
                self.watch(next.handle, 0, now);
                continue;
            }
            is_new |= next.stayed_empty();
            self.current = Some(next.handle);
            break;
        }
        if is_new { Successor::New } else { Successor::Unknown }
    }

    /// Watches a file whose bytes from `position` on will not be read.
    pub(super) fn watch(&mut self, handle: Handle, position: u64, now: Instant) {
        self.watched.retain(|watched| watched.handle.id != handle.id);
        if self.watched.len() >= MAX_FILES {
            self.watched.pop_front();
        }
        let until = now + WATCH_PERIOD;
        self.watched.push_back(Watched { handle, position, until, is_reported: false });
    }

    /// Returns whether a file is watched and has not been reported.
    pub(super) fn is_watching(&self, inode: u64) -> bool {
        self.watched.iter().any(|watched| watched.handle.id.inode == inode && !watched.is_reported)
    }

    /// Returns each watched file that has skipped bytes, once, and the position of those bytes.
    pub(super) fn take_grown(&mut self) -> Vec<(Handle, u64)> {
        let mut grown = Vec::new();
        for watched in &mut self.watched {
            if !watched.is_reported && watched.handle.length > watched.position {
                watched.is_reported = true;
                grown.push((watched.handle.clone(), watched.position));
            }
        }
        grown
    }

    pub(super) fn has_expired(&self, now: Instant) -> bool {
        self.idle.as_ref().is_some_and(|idle| idle.until <= now)
            || self.watched.iter().any(|watched| watched.until <= now)
    }

    pub(super) fn close_expired(&mut self, now: Instant) {
        self.watched.retain(|watched| watched.until > now);
    }
}
