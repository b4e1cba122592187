//! Ends a statement that is cancelled or exceeds its time limit.

use std::mem;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sql_types::{Error, Result, SqlState};
use tokio_util::sync::CancellationToken;

/// Cancels the statements of a session from another task.
#[derive(Clone, Debug, Default)]
pub struct Canceller(Arc<Mutex<CancellationToken>>);

impl Canceller {
    /// Interrupts the statements that are running. Later ones are not affected.
    pub fn cancel(&self) {
        let running = mem::take(&mut *self.0.lock());
        running.cancel();
    }

    /// Returns the interrupt of a statement that starts now.
    pub(crate) fn start(&self, timeout: Option<Timeout>) -> Interrupt {
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout.duration));
        Interrupt { cancel: self.0.lock().child_token(), timeout: deadline.zip(timeout) }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeout {
    pub(crate) duration: Duration,
    /// The name of the limit, for the error.
    pub(crate) name: &'static str,
}

/// The conditions under which one statement must stop.
#[derive(Clone, Debug)]
pub(crate) struct Interrupt {
    cancel: CancellationToken,
    timeout: Option<(Instant, Timeout)>,
}

impl Interrupt {
    pub(crate) fn token(&self) -> &CancellationToken {
        &self.cancel
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.timeout.map(|(deadline, _)| deadline)
    }

    /// Awaits `future`, unless the statement must stop first.
    pub(crate) async fn run<T>(&self, future: impl Future<Output = T>) -> Result<T> {
        let timed_out = async {
            match self.deadline() {
                Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            output = future => Ok(output),
            () = self.cancel.cancelled() => Err(self.error()),
            () = timed_out => Err(self.error()),
        }
    }

    /// Returns the reason why the statement has stopped.
    pub(crate) fn error(&self) -> Error {
        match self.timeout {
            Some((_, Timeout { duration, name })) if !self.cancel.is_cancelled() => {
                let message = format!("the query exceeds the {name} of {duration:?}");
                Error::new(SqlState::QueryCanceled, message)
                    .with_hint("read fewer records with a filter on _timestamp or _offset")
            }
            _ => Error::new(SqlState::QueryCanceled, "canceling statement due to user request"),
        }
    }
}
