//! `std::sync::mpsc` for simulated threads.

use std::cell::RefCell;
use std::future::poll_fn;
pub use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
pub use tokio::sync::mpsc::UnboundedSender as Sender;

use crate::task::block_on;
use crate::time::timeout;

#[derive(Debug)]
pub struct Receiver<T>(RefCell<UnboundedReceiver<T>>);

pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    let (sender, receiver) = tokio::sync::mpsc::unbounded_channel();
    (sender, Receiver(RefCell::new(receiver)))
}

impl<T> Receiver<T> {
    pub fn recv_timeout(&self, limit: Duration) -> Result<T, RecvTimeoutError> {
        let received = poll_fn(|context| self.0.borrow_mut().poll_recv(context));
        let received = block_on(timeout(limit, received)).map_err(|_| RecvTimeoutError::Timeout)?;
        received.ok_or(RecvTimeoutError::Disconnected)
    }

    pub fn try_iter(&self) -> impl Iterator<Item = T> {
        std::iter::from_fn(|| self.0.borrow_mut().try_recv().ok())
    }
}
