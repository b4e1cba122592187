//! The frame index and the cache of recent frames.

use std::collections::VecDeque;

use super::Frame;

/// Size of the recent frame cache. Followers usually lag by only a few frames.
const RECENT_BYTES: usize = 2 * 1024 * 1024;

/// The start position of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    /// Offset of its first record.
    pub first_offset: u64,
    /// Its epoch.
    pub epoch: i32,
    /// Its first byte in the file.
    pub(super) at: u64,
}

#[derive(Debug, Default)]
pub(super) struct RecentFrames {
    frames: VecDeque<Frame>,
    bytes: usize,
}

impl RecentFrames {
    /// Adds a frame. Frames at or after `durable_offset` are never evicted.
    pub(super) fn push(&mut self, frame: Frame, durable_offset: u64) {
        self.bytes += frame.payload().len();
        self.frames.push_back(frame);
        while self.bytes > RECENT_BYTES {
            match self.frames.front() {
                Some(oldest) if oldest.end_offset() <= durable_offset => {
                    self.bytes -= oldest.payload().len();
                    self.frames.pop_front();
                }
                _ => break,
            }
        }
    }

    /// Drops the frames at or after `offset`.
    pub(super) fn truncate(&mut self, offset: u64) {
        while let Some(frame) = self.frames.pop_back_if(|frame| frame.end_offset() > offset) {
            self.bytes -= frame.payload().len();
        }
    }

    /// Returns the frames starting at `offset`, or `None` if not cached.
    pub(super) fn from(&self, offset: u64) -> Option<impl Iterator<Item = &Frame>> {
        let index = self.frames.binary_search_by_key(&offset, Frame::first_offset).ok()?;
        Some(self.frames.range(index..))
    }
}
