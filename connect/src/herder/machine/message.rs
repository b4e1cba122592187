//! Events and commands of the herder's state machine.

use std::sync::Arc;

use super::super::config_record::ConfigRecord;
use super::super::names::TaskId;
use super::super::status_record::{StatusRecord, TopicUse};
use crate::api::config::Config;

pub use crate::tasks::event::{Epoch, TaskSpec};

/// An input to the state machine.
#[derive(Clone, Debug)]
pub enum Event {
    /// A record of the config topic, in order.
    Config(ConfigRecord),
    /// A record of the status topic.
    Status(StatusRecord),
    /// All records that were in the topics at the start have been handled.
    Replayed,
    ConnectorRunning {
        name: String,
        epoch: Epoch,
    },
    ConnectorFailed {
        name: String,
        epoch: Epoch,
        trace: String,
    },
    ConnectorStopped {
        name: String,
        epoch: Epoch,
    },
    /// The connector has generated task configs.
    TaskConfigs {
        name: String,
        epoch: Epoch,
        configs: Vec<Config>,
    },
    /// The connector requested reconfiguration, or writing its task configs failed.
    ReconfigurationRequested {
        name: String,
        epoch: Epoch,
    },
    TaskRunning {
        id: TaskId,
        epoch: Epoch,
    },
    TaskFailed {
        id: TaskId,
        epoch: Epoch,
        trace: String,
    },
    TaskStopped {
        id: TaskId,
        epoch: Epoch,
    },
    /// A running task reports what it is waiting for.
    TaskNote {
        id: TaskId,
        epoch: Epoch,
        note: Option<String>,
    },
    TopicUsed(TopicUse),
    TopicsReset {
        name: String,
    },
    RestartConnector {
        name: String,
    },
    RestartTask {
        id: TaskId,
    },
    /// The worker is shutting down.
    Closing,
}

/// An action for the executor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    StartConnector {
        name: String,
        epoch: Epoch,
        config: Arc<Config>,
    },
    StopConnector {
        name: String,
        epoch: Epoch,
    },
    SplitWork {
        name: String,
        epoch: Epoch,
    },
    /// Append these to the config topic; when that fails, send `ReconfigurationRequested` later.
    WriteConfig {
        name: String,
        epoch: Epoch,
        records: Vec<ConfigRecord>,
    },
    StartTask {
        id: TaskId,
        epoch: Epoch,
        spec: TaskSpec,
        paused: bool,
    },
    StopTask {
        id: TaskId,
        epoch: Epoch,
    },
    PauseTask {
        id: TaskId,
        epoch: Epoch,
        paused: bool,
    },
    WriteStatus(StatusRecord),
}
