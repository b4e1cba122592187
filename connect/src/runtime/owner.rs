//! What a task asks the worker that runs it.

use futures_util::future::BoxFuture;

use crate::api::ConnectError;

/// The worker's side of one run of a task.
pub trait TaskOwner: std::fmt::Debug + Send + Sync {
    /// Whether the task is still this worker's. It is asked very often and must not block.
    ///
    /// After `false` the run is suspended where it stands, until [`TaskOwner::resumes`] returns.
    fn may_run(&self) -> bool;

    /// Waits until it is known whether a suspended run goes on. If not, it is dropped without a last flush or commit, and is
    /// reported as stopped.
    fn resumes(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { false })
    }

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
