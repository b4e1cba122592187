//! Background threads that run in parallel with the processing loop.

use super::context::WorkerContext;
use super::error::SessionError;
use crate::platform::thread;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use tokio_util::sync::CancellationToken;

pub(super) type Outcomes<T> = Sender<Result<T, SessionError>>;

/// Dropping this stops and joins the thread, after which its stores can be reopened.
#[derive(Debug)]
pub(super) struct Background<T> {
    stop: CancellationToken,
    thread: Option<thread::JoinHandle<()>>,
    outcomes: Receiver<Result<T, SessionError>>,
}

impl<T: Send + 'static> Background<T> {
    /// Starts a thread. `work` receives the shared task resources with this thread's `stop` token.
    pub(super) fn start(
        context: &WorkerContext,
        name: &str,
        work: impl FnOnce(&WorkerContext, &Outcomes<T>) -> Result<(), SessionError> + Send + 'static,
    ) -> Result<Background<T>, SessionError> {
        let (stop, (sender, outcomes)) = (CancellationToken::new(), channel());
        let context = WorkerContext { stop: stop.clone(), is_background: true, ..context.clone() };
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
            let _entered = context.runtime.enter();
            if let Err(error) = work(&context, &sender) {
                // The result is ignored if the thread was stopped.
                let _ = sender.send(Err(error));
            }
        });
        Ok(Background { stop, thread: Some(thread.map_err(SessionError::Thread)?), outcomes })
    }

    /// Polls for the next outcome. Fails if the thread exited without one.
    pub(super) fn next(&self) -> Result<Option<T>, SessionError> {
        match self.outcomes.try_recv() {
            Ok(outcome) => outcome.map(Some),
            Err(TryRecvError::Empty) => Ok(None),
            Err(TryRecvError::Disconnected) => {
                Err(SessionError::Thread(std::io::Error::other("it has ended; see the log")))
            }
        }
    }
}

impl<T> Drop for Background<T> {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            // A panic is in the log already.
            let _ = thread.join();
        }
    }
}
