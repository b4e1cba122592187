//! The herder's state machine. It turns records and events into commands, without I/O, clocks or
//! async tasks.
//!
//! The config topic ([`ConfigState`]) gives the desired state, and events give the actual state.
//! [`Machine::handle`] reconciles them after each event, so event order does not matter. Every run
//! has an epoch, and events from stale epochs are ignored.
//!
//! A worker without a group runs every connector and task. One in a group runs its [`Share`].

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

use self::share::Ownership;
use super::config_record::ConfigRecord;
use super::config_state::ConfigState;
use super::names::{State, TaskId};
use super::status_record::{Status, StatusKey, StatusRecord, TopicUse};
use crate::api::config::Config;

pub use message::{Command, Epoch, Event, TaskSpec};

pub use share::Share;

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
        self.topics.get(name).map_or_default(|topics| topics.keys().cloned().collect())
    }

    /// Returns whether a connector's target is STOPPED and it has fully stopped. Nothing runs
    /// before the replay.
    pub fn is_stopped(&self, name: &str) -> bool {
        let status = self.status(&StatusKey::Connector(name.to_owned()));
        let is_connector_stopped =
            !self.replayed || status.is_some_and(|status| status.state == State::Stopped);
        is_connector_stopped && !self.has_tasks_running(name)
    }

    /// Handles an event and returns the resulting commands.
    pub fn handle(&mut self, event: Event) -> Vec<Command> {
        let mut out = Vec::new();
        let is_status = matches!(event, Event::Status(_));
        self.apply_event(event, &mut out);
        if self.replayed {
            if !is_status {
                self.reconcile(&mut out);
            }
            self.report(&mut out);
        }
        out
    }

    fn apply_event(&mut self, event: Event, out: &mut Vec<Command>) {
        match event {
            Event::Config(ConfigRecord::Restart { name, include_tasks, only_failed }) => {
                if self.replayed {
                    self.restart(&name, include_tasks, only_failed);
                }
            }
            Event::Config(record) => self.apply_config(record, out),
            Event::Status(record) => self.apply_status(record),
            Event::Replayed => self.replayed = true,
            Event::ConnectorRunning { name, epoch } => {
                if let Some(run) = self.connector_run(&name, epoch)
                    && run.phase == Phase::Starting
                {
                    run.phase = Phase::Running;
                    self.restarting.remove(&StatusKey::Connector(name));
                }
            }
            Event::ConnectorFailed { name, epoch, trace } => {
                if let Some(run) = self.connector_run(&name, epoch) {
                    run.phase = Phase::Failed(trace);
                    self.restarting.remove(&StatusKey::Connector(name));
                }
            }
            Event::ConnectorStopped { name, epoch } => {
                if self.connector_run(&name, epoch).is_some() {
                    self.connectors.remove(&name);
                }
            }
            Event::TaskConfigs { name, epoch, configs } => {
                self.propose(&name, epoch, configs, out);
            }
            Event::ReconfigurationRequested { name, epoch } => {
                if let Some(run) = self.connector_run(&name, epoch)
                    && run.phase == Phase::Running
                {
                    run.proposed = None;
                    out.push(Command::SplitWork { name, epoch });
                }
            }
            Event::TopicUsed(usage) => self.track_topic(usage, out),
            Event::TopicsReset { name } => self.reset_topics(&name, out),
            Event::RestartConnector { name } => self.restart(&name, false, false),
            Event::RestartTask { id } => self.restart_task(&id),
            Event::Closing => self.closing = true,
            task => self.apply_task_event(task),
        }
    }

    fn apply_task_event(&mut self, event: Event) {
        match event {
            Event::TaskRunning { id, epoch } => {
                if let Some(run) = self.task_run(&id, epoch)
                    && run.phase == Phase::Starting
                {
                    run.phase = Phase::Running;
                    self.restarting.remove(&StatusKey::Task(id));
                }
            }
            Event::TaskFailed { id, epoch, trace } => {
                if let Some(run) = self.task_run(&id, epoch) {
                    run.phase = Phase::Failed(trace);
                    run.note = None;
                    self.restarting.remove(&StatusKey::Task(id));
                }
            }
            Event::TaskStopped { id, epoch } if self.task_run(&id, epoch).is_some() => {
                self.tasks.remove(&id);
            }
            Event::TaskNote { id, epoch, note } => {
                if let Some(run) = self.task_run(&id, epoch) {
                    run.note = note;
                }
            }
            _ => {}
        }
    }

    fn apply_config(&mut self, record: ConfigRecord, out: &mut Vec<Command>) {
        let committed = match &record {
            ConfigRecord::Commit { name, .. } => Some(name.clone()),
            _ => None,
        };
        if let ConfigRecord::Connector { name, config: None } = &record
            && self.ownership.is_leader()
        {
            self.reset_topics(name, out);
        }
        self.config.apply(record);
        if let Some(name) = committed {
            self.check_commit(&name, out);
        }
    }

    /// Rewrites task configs if different ones were committed, since a previous owner's may arrive
    /// late.
    fn check_commit(&mut self, name: &str, out: &mut Vec<Command>) {
        let Some(run) = self.connectors.get_mut(name) else { return };
        run.proposed = None;
        let epoch = run.epoch;
        match (&run.phase, run.tasks.clone()) {
            (Phase::Running, Some(tasks)) => self.propose(name, epoch, tasks, out),
            (Phase::Stopped, _) => self.commit_no_tasks(name, epoch, out),
            _ => {}
        }
    }

    fn apply_status(&mut self, record: StatusRecord) {
        match record {
            StatusRecord::Status { key, status } => self.read_status(key, status),
            StatusRecord::TopicUsed(usage) => {
                let topics = self.topics.entry(usage.connector.clone()).or_default();
                topics.insert(usage.topic.clone(), usage);
            }
            StatusRecord::TopicForgotten { topic, connector } => {
                if let Some(topics) = self.topics.get_mut(&connector) {
                    topics.remove(&topic);
                }
            }
        }
    }

    fn track_topic(&mut self, usage: TopicUse, out: &mut Vec<Command>) {
        if self.config.get(&usage.connector).is_none() {
            return;
        }
        let topics = self.topics.entry(usage.connector.clone()).or_default();
        if !topics.contains_key(&usage.topic) {
            topics.insert(usage.topic.clone(), usage.clone());
            out.push(Command::WriteStatus(StatusRecord::TopicUsed(usage)));
        }
    }

    fn reset_topics(&mut self, name: &str, out: &mut Vec<Command>) {
        for topic in self.topics.remove(name).unwrap_or_default().into_keys() {
            let connector = name.to_owned();
            out.push(Command::WriteStatus(StatusRecord::TopicForgotten { topic, connector }));
        }
    }

    fn connector_run(&mut self, name: &str, epoch: Epoch) -> Option<&mut ConnectorRun> {
        self.connectors.get_mut(name).filter(|run| run.epoch == epoch)
    }

    fn task_run(&mut self, id: &TaskId, epoch: Epoch) -> Option<&mut TaskRun> {
        self.tasks.get_mut(id).filter(|run| run.epoch == epoch)
    }

    fn restart(&mut self, name: &str, include_tasks: bool, only_failed: bool) {
        if let Some(run) = self.connectors.get_mut(name)
            && run.phase != Phase::Stopped
            && (!only_failed || matches!(run.phase, Phase::Failed(_)))
        {
            run.restart = true;
            self.restarting.insert(StatusKey::Connector(name.to_owned()));
        }
        if include_tasks {
            let ids: Vec<TaskId> = self
                .tasks
                .iter()
                .filter(|(id, run)| {
                    id.connector == name && (!only_failed || matches!(run.phase, Phase::Failed(_)))
                })
                .map(|(id, _)| id.clone())
                .collect();
            ids.iter().for_each(|id| self.restart_task(id));
        }
    }

    fn restart_task(&mut self, id: &TaskId) {
        if let Some(run) = self.tasks.get_mut(id) {
            run.restart = true;
            self.restarting.insert(StatusKey::Task(id.clone()));
        }
    }

    /// Writes task configs if they differ from the current ones.
    fn propose(&mut self, name: &str, epoch: Epoch, configs: Vec<Config>, out: &mut Vec<Command>) {
        let Some(run) = self.connectors.get_mut(name).filter(|run| run.epoch == epoch) else {
            return;
        };
        run.tasks = Some(configs.clone());
        let Some(entry) = self.config.get(name) else { return };
        let applied = entry.applied.as_ref().is_some_and(|applied| {
            applied.connector == run.config
                && applied.tasks.len() == configs.len()
                && applied.tasks.iter().zip(&configs).all(|(old, new)| **old == *new)
        });
        if applied || run.proposed.as_ref() == Some(&configs) {
            return;
        }
        run.proposed = Some(configs.clone());
        let records = ConfigRecord::task_records(name, configs);
        out.push(Command::WriteConfig { name: name.to_owned(), epoch, records });
    }
}
