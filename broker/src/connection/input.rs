//! [`Input`]: reads requests as far as the [`super::budget::Budget`] allows.

use std::io;
use std::task::{Context, Poll, ready};

use transport::Stream;

use super::Frames;
use super::budget::Share;
use super::frames::SMALL_BYTES;

pub(super) struct Input {
    pub(super) frames: Frames,
    /// The budget reserved for a large partial frame.
    share: Option<Share>,
    /// The last attempt to read ended at the socket, not at a limit.
    is_reading: bool,
}

impl Input {
    pub(super) fn new(max_frame_bytes: usize) -> Self {
        Self { frames: Frames::new(max_frame_bytes), share: None, is_reading: false }
    }

    /// Reads once and returns 0 at EOF. While `is_held`, reads ahead only enough to detect a
    /// disconnect, and the caller must poll again afterwards. `share_for` receives a large frame's
    /// length.
    pub(super) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        stream: &mut Stream,
        is_held: bool,
        share_for: impl FnOnce(usize) -> Share,
    ) -> Poll<io::Result<usize>> {
        self.is_reading = false;
        let mut capacity = self.frames.wanted_capacity();
        // A frame that has a share is finished in any case: others may be waiting for it.
        let large = self.frames.unfinished().filter(|_| !is_held || self.share.is_some());
        match large {
            Some(total) if capacity > SMALL_BYTES => {
                ready!(self.share.get_or_insert_with(|| share_for(total)).poll_cover(cx, capacity));
            }
            _ if self.frames.buffered() >= SMALL_BYTES => return Poll::Pending,
            _ => capacity = capacity.min(SMALL_BYTES),
        }
        self.is_reading = !is_held || self.share.is_some();
        let read = ready!(self.frames.poll_read(cx, stream, capacity));
        if self.frames.unfinished().is_none() {
            self.share = None;
        }
        Poll::Ready(read)
    }

    /// Stops reading. Complete frames remain available.
    pub(super) fn stop(&mut self) {
        if self.share.take().is_some() {
            self.frames = Frames::new(self.frames.max_frame_bytes);
        }
        self.is_reading = false;
    }

    /// Whether it is up to the client to send the rest of a frame.
    pub(super) fn waits_for_client(&self) -> bool {
        self.is_reading && self.frames.buffered() > 0
    }

    /// Whether a frame waits for the budget.
    pub(super) fn waits_for_memory(&self) -> bool {
        !self.is_reading && self.share.is_some()
    }

    /// Whether other frames may be waiting for the memory of this one.
    pub(super) fn is_memory_needed(&self) -> bool {
        self.share.as_ref().is_some_and(Share::is_needed)
    }
}
