//! Task specifications and events.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::api::config::Config;
use connect_group::TaskId;

/// Identifies one run of a connector or task.
pub type Epoch = u64;

/// The configuration of a task.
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

/// A receiver of task events.
pub trait TaskListener: std::fmt::Debug + Send + Sync {
    /// Returns once the event is queued in order, or the receiver is closed.
    fn report(&self, event: TaskEvent) -> BoxFuture<'_, ()>;
}

/// An event reported by a task.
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
    /// The running task's wait reason changed.
    Note {
        id: TaskId,
        epoch: Epoch,
        note: Option<String>,
    },
    TopicUsed(TopicUse),
    /// The restart delay after a retriable failure has elapsed.
    RestartDue {
        id: TaskId,
    },
}
