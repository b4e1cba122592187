//! Worker status.

use serde::Serialize;

/// Kafka Streams' states (`KafkaStreams.State`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum WorkerState {
    /// Waiting for or creating topics.
    #[default]
    Created,
    /// The group is rebalancing, or state is being restored.
    Rebalancing,
    /// All assigned tasks, if any, are processing.
    Running,
    PendingShutdown,
    /// Stopped on request.
    NotRunning,
    /// Failed, and will retry after a backoff.
    PendingError,
    /// Failed permanently.
    Error,
}

impl WorkerState {
    pub fn name(self) -> &'static str {
        match self {
            WorkerState::Created => "CREATED",
            WorkerState::Rebalancing => "REBALANCING",
            WorkerState::Running => "RUNNING",
            WorkerState::PendingShutdown => "PENDING_SHUTDOWN",
            WorkerState::NotRunning => "NOT_RUNNING",
            WorkerState::PendingError => "PENDING_ERROR",
            WorkerState::Error => "ERROR",
        }
    }
}

/// A snapshot of a worker's status.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkerStatus {
    pub state: WorkerState,
    /// Describes the current wait or the last failure.
    pub message: Option<String>,
    pub tasks: Vec<TaskStatus>,
    /// Records of this worker's partitions that are not processed yet.
    pub lag: u64,
    /// State records read from changelogs since the worker started.
    pub restored: u64,
    /// Input records processed since the worker started.
    pub processed: u64,
    /// Records written to topics, excluding changelogs.
    pub emitted: u64,
    /// Records that could not be processed; by default they are in the dead-letter topic.
    pub failed: u64,
    /// Records dropped because their key or value was missing.
    pub dropped: u64,
    /// Records skipped as duplicates.
    pub duplicates: u64,
    pub commits: u64,
    /// Number of restarts after a failure.
    pub restarts: u64,
}

/// A snapshot of a task's status.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TaskStatus {
    /// `<subtopology>_<partition>`.
    pub id: String,
    pub restoring: bool,
    pub processed: u64,
    pub inputs: Vec<InputStatus>,
}

/// A snapshot of a standby task's status.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct StandbyStatus {
    /// `<subtopology>_<partition>`.
    pub id: String,
    /// Changelog lag in offsets, or `None` while the task is not replicating.
    pub lag: Option<u64>,
}

/// Standby task status for `/status` and `/metrics`.
#[derive(Debug, Serialize)]
pub(super) struct StandbysStatus {
    #[serde(rename = "standbyTasks")]
    pub tasks: Vec<StandbyStatus>,
    /// Changelog records that they have read since the worker started.
    #[serde(rename = "standbyRecords")]
    pub records: u64,
}

/// An input partition of a task.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InputStatus {
    pub topic: String,
    pub partition: i32,
    /// The next offset to be processed; -1 while it is not known.
    pub position: i64,
    /// Last known end offset, or -1 if unknown.
    pub end: i64,
}

impl InputStatus {
    pub fn lag(&self) -> u64 {
        if self.end < 0 || self.position < 0 {
            return 0;
        }
        u64::try_from(self.end - self.position).unwrap_or(0)
    }
}
