//! [`Connection`]: the steps that a connection's task takes whenever it is woken.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::AsyncWrite;
use tokio::task::coop;
use tokio::time::Instant;
use transport::Stream;

use super::budget::Sender;
use super::deadlines::{Deadlines, Waits};
use super::input::Input;
use super::newcomers::Newcomer;
use super::replies::Replies;
use super::{Limits, Service};
use crate::session::{CloseReason, Session};

/// How long an idle connection keeps its empty buffer.
const KEEPS_BUFFER: Duration = Duration::from_secs(1);

pub(crate) struct Connection<'a, S> {
    stream: Stream,
    session: Session,
    service: &'a Arc<S>,
    limits: &'a Limits,
    input: Input,
    replies: Replies,
    deadlines: Deadlines,
    /// Held until the client authenticates.
    newcomer: Option<Newcomer>,
    paused_until: Option<Instant>,
    keeps_buffer_until: Option<Instant>,
    is_ended_by_client: bool,
    /// Why no further request is handled.
    closing: Option<CloseReason>,
}

impl<'a, S: Service> Connection<'a, S> {
    /// Creates a connection. The client must authenticate by `newcomer`'s deadline, which releases
    /// it.
    pub(crate) fn new(
        (stream, session): (Stream, Session),
        newcomer: Option<Newcomer>,
        service: &'a Arc<S>,
        limits: &'a Limits,
    ) -> Self {
        let log_in_by = newcomer.as_ref().map(|newcomer| newcomer.deadline);
        let mut connection = Self {
            stream,
            session,
            service,
            limits,
            input: Input::new(limits.max_frame_bytes.min(limits.max_login_frame_bytes)),
            replies: Replies::default(),
            deadlines: Deadlines::new(limits.max_idle, log_in_by),
            newcomer,
            paused_until: None,
            keeps_buffer_until: None,
            is_ended_by_client: false,
            closing: None,
        };
        connection.follow_session();
        connection
    }

    /// Handles, writes and reads until all would block, then returns the next deadline.
    pub(super) fn poll_work(&mut self, cx: &mut Context<'_>) -> Poll<Result<Instant, CloseReason>> {
        loop {
            ready!(self.poll_frames(cx))?;
            self.replies.pipeline.is_receiving = self.input.frames.buffered() > 0;
            self.replies.collect(cx)?;
            let unwritten = self.replies.output.unwritten();
            _ = self.replies.output.poll_write(cx, &mut self.stream)?;
            if self.replies.output.unwritten() < unwritten {
                self.deadlines.wrote();
            }
            self.follow_session();
            if !self.is_held() && self.input.frames.has_next() {
                continue;
            }
            if let Some(reason) = self.end() {
                return Poll::Ready(Err(reason));
            }
            if self.poll_read(cx)?.is_pending() {
                return Poll::Ready(self.check_deadlines());
            }
        }
    }

    /// Handles every complete frame that may be handled now.
    fn poll_frames(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        while !self.is_held() && self.input.frames.has_next() {
            // Yield, so that a busy client cannot monopolize a worker.
            ready!(coop::poll_proceed(cx)).made_progress();
            let Some(frame) = self.input.frames.next()? else { break };
            self.deadlines.frame_ended();
            self.replies.push(self.service.call(&mut self.session, frame))?;
            self.follow_session();
        }
        Poll::Ready(Ok(()))
    }

    /// Applies session changes made by handlers.
    fn follow_session(&mut self) {
        if self.session.is_logged_in() {
            self.input.frames.max_frame_bytes = self.limits.max_frame_bytes;
            (self.newcomer, self.deadlines.log_in_by) = (None, None);
        }
        if let Some(reason) = self.session.take_closing() {
            self.close(reason);
        }
        let until = self.paused_until.max(self.session.identity().pause.take());
        self.paused_until = until.filter(|until| *until > Instant::now());
    }

    /// Stops reading and handling requests.
    pub(super) fn close(&mut self, reason: CloseReason) {
        self.closing.get_or_insert(reason);
        self.input.stop();
    }

    /// True while no further request may be handled.
    fn is_held(&self) -> bool {
        self.closing.is_some() || self.paused_until.is_some() || self.replies.is_full()
    }

    /// Why the connection ends now, if it does.
    fn end(&mut self) -> Option<CloseReason> {
        let replies = &self.replies;
        let is_over = match &self.closing {
            // Acknowledge appended batches before closing: the producer would retry, and a
            // restarted broker remembers only its last batch. Long polls are cancelled.
            Some(CloseReason::Shutdown) => {
                !self.session.is_logged_in() || !replies.has_more_than_a_long_poll()
            }
            Some(_) => !replies.has_pending() && replies.output.is_empty(),
            // Drop a disconnected client's long poll, but handle the requests it sent while paused.
            None => {
                self.is_ended_by_client
                    && !replies.has_more_than_a_long_poll()
                    && (replies.has_pending() || !self.input.frames.has_next())
            }
        };
        is_over.then(|| self.closing.take().unwrap_or(CloseReason::ByClient))
    }

    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        if self.is_ended_by_client || self.closing.is_some() {
            return Poll::Pending;
        }
        let is_held = self.is_held();
        let read = self.input.poll_read(cx, &mut self.stream, is_held, |frame_bytes| {
            let ip = self.session.identity().peer.ip().to_canonical();
            let sender = if !self.session.is_logged_in() {
                Sender::NotLoggedIn
            } else if self.limits.is_among_nodes && self.service.is_node(ip) {
                Sender::Node
            } else {
                Sender::Client
            };
            self.limits.budget.share(sender, frame_bytes)
        });
        match ready!(read)? {
            0 => {
                self.is_ended_by_client = true;
                self.input.stop();
            }
            bytes => self.deadlines.read(bytes),
        }
        Poll::Ready(Ok(()))
    }

    fn check_deadlines(&mut self) -> Result<Instant, CloseReason> {
        let is_paused = self.paused_until.is_some();
        let waits = Waits {
            for_frame: self.input.waits_for_client(),
            is_memory_needed: self.input.is_memory_needed(),
            for_reader: !self.replies.output.is_empty(),
            for_broker: is_paused || self.replies.has_pending() || self.input.waits_for_memory(),
        };
        let now = Instant::now();
        let next = self.deadlines.check(now, waits)?;
        if self.keeps_buffer_until.take_if(|until| *until <= now).is_some() {
            self.input.frames.release();
        } else if self.input.frames.is_busy() {
            self.keeps_buffer_until.get_or_insert(now + KEEPS_BUFFER);
        }
        let timers = [self.paused_until, self.keeps_buffer_until, self.replies.delayed_until];
        Ok(timers.into_iter().flatten().fold(next, Ord::min))
    }

    /// Writes without blocking, so that the client gets the responses preceding a bad frame.
    pub(super) fn finish(&mut self, cx: &mut Context<'_>) {
        let is_written = self.replies.output.poll_write(cx, &mut self.stream);
        if matches!(is_written, Poll::Ready(Ok(()))) && self.stream.as_plain().is_none() {
            _ = Pin::new(&mut self.stream).poll_shutdown(cx);
        }
    }
}
