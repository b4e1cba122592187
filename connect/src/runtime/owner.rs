//! What a task asks the worker that runs it.

use std::pin::pin;
use std::task::Poll;

use futures_util::future::BoxFuture;

use crate::api::ConnectError;

/// The worker's side of one run of a task.
pub trait TaskOwner: std::fmt::Debug + Send + Sync {
    /// Whether the task is still this worker's. It is asked very often and must not block.
    ///
    /// After the first `false` the run is dropped where it stands, without a last flush or commit, and is reported as stopped.
    fn may_run(&self) -> bool;

    /// Has the leader fence the producers of the connector's earlier tasks. An exactly-once source task calls it before it
    /// creates its own producer.
    fn fence_predecessors(&self) -> BoxFuture<'_, Result<(), ConnectError>>;

    /// Reads the config topic to its end, and returns whether the task was started with the latest task configurations. An
    /// exactly-once source task calls it after it has initialised its producer, and stops on `false`.
    fn configs_are_current(&self) -> BoxFuture<'_, Result<bool, ConnectError>>;
}

/// The owner of tasks that no other worker can run.
#[derive(Debug)]
pub struct OnlyWorker;

impl TaskOwner for OnlyWorker {
    fn may_run(&self) -> bool {
        true
    }

    fn fence_predecessors(&self) -> BoxFuture<'_, Result<(), ConnectError>> {
        Box::pin(async { Ok(()) })
    }

    fn configs_are_current(&self) -> BoxFuture<'_, Result<bool, ConnectError>> {
        Box::pin(async { Ok(true) })
    }
}

/// Runs `work`, and asks the owner each time that it wakes. `None` if it was dropped because the task may not run any more.
pub(super) async fn while_owned<T>(
    owner: &dyn TaskOwner,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut work = pin!(work);
    std::future::poll_fn(|context| {
        if owner.may_run() { work.as_mut().poll(context).map(Some) } else { Poll::Ready(None) }
    })
    .await
}
