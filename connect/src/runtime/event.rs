//! What a task is given, and what it reports.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::config::Config;
use connect_group::TaskId;

/// Identifies one run of a connector or task.
pub type Epoch = u64;

/// What a task runs with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskSpec {
    pub connector: Arc<Config>,
    pub task: Arc<Config>,
}

/// A topic that a connector reads or writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicUse {
    pub topic: String,
    pub connector: String,
    pub task: u32,
    pub discovered_ms: i64,
}

/// Takes what tasks report.
pub trait TaskListener: std::fmt::Debug + Send + Sync {
    /// Returns once the event is queued behind the earlier ones, or nobody listens any more.
    fn report(&self, event: TaskEvent) -> BoxFuture<'_, ()>;
}

/// What a task reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskEvent {
    Running {
        id: TaskId,
        epoch: Epoch,
    },
    Failed {
        id: TaskId,
        epoch: Epoch,
        trace: String,
    },
    Stopped {
        id: TaskId,
        epoch: Epoch,
    },
    /// What the running task waits for.
    Note {
        id: TaskId,
        epoch: Epoch,
        note: Option<String>,
    },
    TopicUsed(TopicUse),
    /// The task failed a while ago with an error that may pass.
    RestartDue {
        id: TaskId,
    },
}
