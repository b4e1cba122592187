//! [`Budget`]: limits the memory of prepared statements and portals across sessions.

use std::sync::Arc;

use sql_types::{Error, Result, SqlState};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Half of the memory that the operator reserves for the process and its connections.
const MAX_BYTES: usize = 128 << 20;
const MAX_BYTES_PER_USER: usize = 32 << 20;

/// The endpoint's memory, or a user's share of it. Clones draw on the same memory.
#[derive(Clone)]
pub(crate) struct Budget {
    total: Arc<Semaphore>,
    user: Option<Arc<Semaphore>>,
}

/// Memory that returns to its budget when this is dropped.
pub(crate) struct Reservation {
    _total: OwnedSemaphorePermit,
    _user: Option<OwnedSemaphorePermit>,
}

impl Budget {
    pub(crate) fn new() -> Self {
        Self { total: Arc::new(Semaphore::new(MAX_BYTES)), user: None }
    }

    /// Creates the share of one user.
    pub(crate) fn share(&self) -> Self {
        let user = Some(Arc::new(Semaphore::new(MAX_BYTES_PER_USER)));
        Self { total: Arc::clone(&self.total), user }
    }

    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation> {
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
        let take = |free: &Arc<Semaphore>, owner: &str, limit: usize| {
            Arc::clone(free).try_acquire_many_owned(bytes).map_err(|_| {
                let mebibytes = limit >> 20;
                let message =
                    format!("{owner} can have {mebibytes} MiB of prepared statements and portals");
                Error::new(SqlState::ConfigurationLimitExceeded, message)
                    .with_hint("close those that are no longer needed")
            })
        };
        let user = self.user.as_ref().map(|free| take(free, "a user", MAX_BYTES_PER_USER));
        Ok(Reservation {
            _user: user.transpose()?,
            _total: take(&self.total, "the endpoint", MAX_BYTES)?,
        })
    }
}
