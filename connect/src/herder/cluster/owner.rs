//! What a running task asks its worker.

use futures_util::future::BoxFuture;

use super::Lease;
use crate::api::ConnectError;
use crate::runtime::owner::TaskOwner;

/// The worker's side of one run of a task.
#[derive(Debug)]
pub(crate) struct Owner {
    pub(crate) lease: Lease,
}

impl TaskOwner for Owner {
    fn may_run(&self) -> bool {
        self.lease.holds()
    }

    fn fence_predecessors(&self) -> BoxFuture<'_, Result<(), ConnectError>> {
        Box::pin(async { Err(ConnectError::fatal("this worker does not fence source tasks")) })
    }

    fn configs_are_current(&self) -> BoxFuture<'_, Result<bool, ConnectError>> {
        Box::pin(async { Err(ConnectError::fatal("this worker does not fence source tasks")) })
    }
}
