//! Cancellation and timeouts for a thread that is not part of the runtime.

use std::future::pending;
use std::time::Instant;

use sql_types::{Error, Result, SqlState};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

#[derive(Clone, Debug)]
pub(crate) struct Interrupt {
    pub runtime: Handle,
    pub cancel: CancellationToken,
    pub deadline: Option<Instant>,
}

impl Interrupt {
    pub(crate) fn check(&self) -> Result<()> {
        if self.cancel.is_cancelled() {
            return Err(cancelled());
        }
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Err(timed_out());
        }
        Ok(())
    }

    /// Blocks until `future` is ready, or the query is cancelled or times out.
    pub(crate) fn wait<T>(&self, future: impl Future<Output = Result<T>>) -> Result<T> {
        self.check()?;
        let timeout = async {
            match self.deadline {
                Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
                None => pending().await,
            }
        };
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                result = future => result,
                () = self.cancel.cancelled() => Err(cancelled()),
                () = timeout => Err(timed_out()),
            }
        })
    }
}

fn cancelled() -> Error {
    Error::new(SqlState::QueryCanceled, "canceling statement due to user request")
}

fn timed_out() -> Error {
    Error::new(SqlState::QueryCanceled, "canceling statement due to statement timeout")
}
