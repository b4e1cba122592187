//! Reads the socket for the library: it gets the frames, and the consumer gets the messages that
//! were in them.

#[cfg(test)]
mod tests;

use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Interval, MissedTickBehavior, interval};
use tokio_util::codec::FramedRead;

use super::frames::{Frame, Frames};
use super::peer::Peer;
use super::{IDLE_TIMEOUT_MS, decode};
use crate::error::JmsError;
use crate::message::Incoming;
use crate::window::Window;

const HEARTBEAT_FRAME: &[u8] = &[0, 0, 0, 8, 2, 0, 0, 0];

/// A message, with the number that the library has in its place.
pub(super) type SequencedMessage = (u64, Result<Incoming, JmsError>);

#[derive(Debug)]
pub(super) struct Inbound<R> {
    frames: FramedRead<R, Frames>,
    /// The rest of the frame that the library is reading.
    unread: Bytes,
    /// The window limits how much waits here.
    messages: UnboundedSender<SequencedMessage>,
    window: Arc<Window>,
    heartbeats: Interval,
}

impl<R: AsyncRead> Inbound<R> {
    pub(super) fn new(
        socket: R,
        window: Arc<Window>,
    ) -> (Inbound<R>, UnboundedReceiver<SequencedMessage>) {
        let (messages, received) = unbounded_channel();
        let mut heartbeats = interval(Duration::from_millis(IDLE_TIMEOUT_MS.into()) / 6);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let frames = FramedRead::new(socket, Frames::default());
        (Inbound { frames, unread: Bytes::new(), messages, window, heartbeats }, received)
    }

    /// Returns the broker's announcements, which are set once the connection is open.
    pub(super) fn peer(&self) -> Arc<OnceLock<Peer>> {
        Arc::clone(&self.frames.decoder().peer)
    }

    fn handle_frame(&mut self, frame: Frame) {
        self.unread = frame.bytes;
        let Some((number, bytes)) = frame.message else { return };
        let size = bytes.as_ref().map_or(0, Bytes::len);
        let message = bytes.and_then(|bytes| decode::message(&bytes));
        self.window.hold(size + message.as_ref().map_or(0, Incoming::entries_size));
        // The receiver is gone while the connection closes.
        self.messages.send((number, message)).ok();
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for Inbound<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            if !self.messages.is_closed() && self.window.poll_space(context).is_pending() {
                // The broker's heart-beats are not read now. Without these the library would end
                // the connection.
                ready!(self.heartbeats.poll_tick(context));
                self.unread = HEARTBEAT_FRAME.into();
            } else if let Some(frame) = ready!(self.frames.poll_next_unpin(context)) {
                self.handle_frame(frame?);
            }
        }
        let count = buffer.remaining().min(self.unread.len());
        buffer.put_slice(&self.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}
