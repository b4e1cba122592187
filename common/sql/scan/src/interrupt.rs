//! Ends a statement that is cancelled or exceeds its time limit.

use std::future::pending;
use std::time::{Duration, Instant};

use sql_types::{Error, Result, SqlState};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

#[derive(Clone, Copy, Debug)]
pub struct Timeout {
    pub duration: Duration,
    /// The name of the limit, for the error.
    pub name: &'static str,
}

/// The conditions under which a statement must stop. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Interrupt {
    cancel: CancellationToken,
    timeout: Option<(Instant, Timeout)>,
    forbids_waiting: bool,
}

impl Interrupt {
    /// Creates the interrupt of a statement that starts now.
    pub fn new(cancel: CancellationToken, timeout: Option<Timeout>) -> Self {
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout.duration));
        Self { cancel, timeout: deadline.zip(timeout), forbids_waiting: false }
    }

    /// Makes [`Self::wait`] fail instead of blocking, so that the statement can run in a task.
    #[must_use]
    pub fn without_waiting(self) -> Self {
        Self { forbids_waiting: true, ..self }
    }

    pub fn may_wait(&self) -> bool {
        !self.forbids_waiting
    }

    pub fn token(&self) -> &CancellationToken {
        &self.cancel
    }

    /// Fails if the statement must stop.
    pub fn check(&self) -> Result<()> {
        let is_late = self.timeout.is_some_and(|(deadline, _)| Instant::now() >= deadline);
        if is_late || self.cancel.is_cancelled() { Err(self.error()) } else { Ok(()) }
    }

    /// Awaits `future`, unless the statement must stop first.
    pub async fn run<T>(&self, future: impl Future<Output = Result<T>>) -> Result<T> {
        let timed_out = async {
            match self.timeout {
                Some((deadline, _)) => tokio::time::sleep_until(deadline.into()).await,
                None => pending().await,
            }
        };
        tokio::select! {
            biased;
            result = future => result,
            () = self.cancel.cancelled() => Err(self.error()),
            () = timed_out => Err(self.error()),
        }
    }

    /// Like [`Self::run`], but blocks a thread that is not part of `runtime`.
    pub fn wait<T>(&self, runtime: &Handle, future: impl Future<Output = Result<T>>) -> Result<T> {
        self.check()?;
        if self.forbids_waiting {
            return Err(Error::internal("the statement would have to wait"));
        }
        runtime.block_on(self.run(future))
    }

    /// Returns the reason why the statement has stopped.
    pub fn error(&self) -> Error {
        match self.timeout {
            Some((_, Timeout { duration, name })) if !self.cancel.is_cancelled() => {
                let message = format!("the query exceeds the {name} of {duration:?}");
                Error::new(SqlState::QueryCanceled, message).with_hint(
                    "check the brokers, or read fewer records with a filter on _timestamp or _offset",
                )
            }
            _ => Error::cancelled(),
        }
    }
}
