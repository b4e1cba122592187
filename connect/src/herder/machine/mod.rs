//! The herder's state machine. It turns records and events into commands, without I/O, clocks or
//! async tasks.
//!
//! The config topic ([`ConfigState`]) gives the desired state, and events give the actual state.
//! [`Machine::handle`] reconciles them after each event, so event order does not matter. Every run
//! has an epoch, and events from stale epochs are ignored.
//!
//! A worker without a group runs every connector and task. One in a group runs its [`Share`].

mod events;
mod message;
mod reconcile;
mod report;
mod share;
#[cfg(test)]
mod share_tests;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use message::{Command, Epoch, Event, TaskSpec};

pub use share::Share;

use self::share::Ownership;
use super::config_state::ConfigState;
use super::names::{State, TaskId};
use super::status_record::{Status, StatusKey, TopicUse};
use crate::config::Config;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Phase {
    Starting,
    Running,
    Failed(String),
    Stopping,
    /// A connector whose target is STOPPED.
    Stopped,
}

#[derive(Debug)]
struct ConnectorRun {
    epoch: Epoch,
    config: Arc<Config>,
    phase: Phase,
    restart: bool,
    /// Task configurations that were written and have not been read back.
    proposed: Option<Vec<Config>>,
    /// The most recently generated task configs.
    tasks: Option<Vec<Config>>,
}

#[derive(Debug)]
struct TaskRun {
    epoch: Epoch,
    spec: TaskSpec,
    phase: Phase,
    paused: bool,
    restart: bool,
    note: Option<String>,
}

/// The herder of one worker.
#[derive(Debug)]
pub struct Machine {
    worker_id: String,
    config: ConfigState,
    connectors: BTreeMap<String, ConnectorRun>,
    tasks: BTreeMap<TaskId, TaskRun>,
    ownership: Ownership,
    reported: BTreeMap<StatusKey, Status>,
    /// Local jobs whose status this worker has written.
    written: BTreeSet<StatusKey>,
    topics: BTreeMap<String, BTreeMap<String, TopicUse>>,
    /// Connectors and tasks restarted by a user, shown as RESTARTING until they run again.
    restarting: BTreeSet<StatusKey>,
    replayed: bool,
    closing: bool,
    next_epoch: Epoch,
}

impl Machine {
    /// Creates the herder of a group member. It runs nothing until [`Machine::assign`].
    pub fn in_group(worker_id: &str) -> Machine {
        Machine { ownership: Ownership::Share(Share::default()), ..Machine::new(worker_id) }
    }

    /// Creates the herder of a worker without a group.
    pub fn new(worker_id: &str) -> Machine {
        Machine {
            worker_id: worker_id.to_owned(),
            config: ConfigState::default(),
            connectors: BTreeMap::new(),
            tasks: BTreeMap::new(),
            ownership: Ownership::Everything,
            reported: BTreeMap::new(),
            written: BTreeSet::new(),
            topics: BTreeMap::new(),
            restarting: BTreeSet::new(),
            replayed: false,
            closing: false,
            next_epoch: 1,
        }
    }

    pub fn config(&self) -> &ConfigState {
        &self.config
    }

    pub fn is_replayed(&self) -> bool {
        self.replayed
    }

    /// Returns whether shutdown has completed.
    pub fn is_closed(&self) -> bool {
        self.closing && self.connectors.is_empty() && self.tasks.is_empty()
    }

    /// Returns the latest status of a connector or task.
    pub fn status(&self, key: &StatusKey) -> Option<&Status> {
        self.reported.get(key)
    }

    /// Returns a connector's task statuses, in order.
    pub fn task_statuses(&self, name: &str) -> Vec<(&TaskId, &Status)> {
        self.all_task_statuses().filter(|(id, _)| id.connector == name).collect()
    }

    /// Returns all task statuses, in order.
    pub fn all_task_statuses(&self) -> impl Iterator<Item = (&TaskId, &Status)> {
        self.reported.iter().filter_map(|(key, status)| match key {
            StatusKey::Task(id) => Some((id, status)),
            StatusKey::Connector(_) => None,
        })
    }

    /// Returns whether the connector's run with this epoch is still active.
    pub(crate) fn has_run(&self, name: &str, epoch: Epoch) -> bool {
        self.connectors.get(name).is_some_and(|run| run.epoch == epoch)
    }

    /// Returns what a task is waiting for.
    pub fn note(&self, id: &TaskId) -> Option<&str> {
        self.tasks.get(id)?.note.as_deref()
    }

    /// Returns the topics a connector has used since the last reset.
    pub fn topics(&self, name: &str) -> Vec<String> {
        self.topics.get(name).map(|topics| topics.keys().cloned().collect()).unwrap_or_default()
    }

    /// Returns whether a connector's target is STOPPED and it has fully stopped. Nothing runs
    /// before the replay.
    pub fn is_stopped(&self, name: &str) -> bool {
        let status = self.status(&StatusKey::Connector(name.to_owned()));
        let at_rest = !self.replayed || status.is_some_and(|status| status.state == State::Stopped);
        at_rest && !self.has_tasks_running(name)
    }

    /// Handles an event and returns the resulting commands.
    pub fn handle(&mut self, event: Event) -> Vec<Command> {
        let mut out = Vec::new();
        let is_status = matches!(event, Event::Status(_));
        self.take_in(event, &mut out);
        if self.replayed {
            if !is_status {
                self.reconcile(&mut out);
            }
            self.report(&mut out);
        }
        out
    }
}
