//! The interface from a task to its worker.

use futures_util::future::BoxFuture;

use crate::api::ConnectError;

/// The worker's side of one run of a task.
pub trait TaskOwner: std::fmt::Debug + Send + Sync {
    /// Returns whether this worker still owns the task. Called frequently, and must not block.
    ///
    /// On `false`, the run is suspended until [`TaskOwner::resumes`] returns.
    fn may_run(&self) -> bool;

    /// Waits to learn whether a suspended run resumes. If not, it is dropped without a final flush
    /// or commit and reported as stopped.
    fn resumes(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { false })
    }

    /// Asks the leader to fence the connector's previous task producers. Exactly-once tasks call
    /// this before creating a producer.
    fn fence_predecessors(&self) -> BoxFuture<'_, Result<(), ConnectError>>;

    /// Reads the config topic to its end, and returns whether the task was started with the latest
    /// task configurations. An exactly-once source task calls it after it has initialised its
    /// producer, and stops on `false`.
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
