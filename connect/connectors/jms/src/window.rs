//! How many bytes are read from a broker ahead of Kafka. Neither protocol lets a consumer limit
//! them itself.

use std::collections::VecDeque;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

use crate::error::JmsError;

/// Unacknowledged bytes at which reading pauses.
pub(crate) const MAX_HELD_BYTES: usize = 16 << 20;
/// The largest message that is read.
pub(crate) const MAX_MESSAGE_BYTES: usize = 64 << 20;
/// About what a property, or an entry of a body, takes in a record besides its name and value.
pub(crate) const ENTRY_BYTES: usize = 512;

pub(crate) fn too_large(what: &str, limit: usize) -> JmsError {
    JmsError::Message(format!("the next message has more than {limit} {what}"))
}

/// The reader must count each complete message before it reads more.
#[derive(Debug, Default)]
pub(crate) struct Window(Mutex<WindowState>);

#[derive(Debug, Default)]
struct WindowState {
    /// Of the messages that are not acknowledged, the oldest first.
    sizes: VecDeque<usize>,
    bytes: usize,
    is_unlimited: bool,
    reader: Option<Waker>,
}

impl Window {
    pub(crate) fn poll_space(&self, context: &Context<'_>) -> Poll<()> {
        let mut state = self.0.lock();
        if state.is_unlimited || state.bytes < MAX_HELD_BYTES {
            return Poll::Ready(());
        }
        state.reader = Some(context.waker().clone());
        Poll::Pending
    }

    pub(crate) fn hold(&self, size: usize) {
        let mut state = self.0.lock();
        state.sizes.push_back(size);
        state.bytes += size;
    }

    /// The oldest messages are acknowledged.
    pub(crate) fn release(&self, count: usize) {
        self.update(|state| {
            let count = count.min(state.sizes.len());
            state.bytes -= state.sizes.drain(..count).sum::<usize>();
        });
    }

    /// For a connection that closes: the broker's answer comes behind the messages that it has sent
    /// meanwhile.
    pub(crate) fn remove_limit(&self) {
        self.update(|state| state.is_unlimited = true);
    }

    fn update(&self, update: impl FnOnce(&mut WindowState)) {
        let mut state = self.0.lock();
        update(&mut state);
        if let Some(reader) = state.reader.take() {
            reader.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acknowledgement_frees_capacity() {
        let window = Window::default();
        let has_capacity = || window.poll_space(&Context::from_waker(Waker::noop())).is_ready();
        window.hold(10);
        assert!(has_capacity());
        window.hold(MAX_HELD_BYTES);
        window.release(1);
        assert!(!has_capacity());
        window.release(5);
        assert!(has_capacity());
        window.hold(MAX_MESSAGE_BYTES);
        window.remove_limit();
        assert!(has_capacity());
    }
}
