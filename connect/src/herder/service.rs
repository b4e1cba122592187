//! The herder handle used by REST and `up`.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

use super::cluster::{Forward, LeaderProducer, Peers, Request, Role, TaskCounts};
use super::config_state::ConnectorEntry;
use super::error::HerderError;
use super::executor::{Message, NewAssignment, ProgressMap, Shared};
use super::files::FilesDir;
use super::info::{ConnectorInfo, ConnectorState, ConnectorStatus, TaskInfo, TaskName, TaskState};
use super::machine::Machine;
use super::names::{TargetState, TaskId};
use super::status_record::StatusKey;
use super::validate::{def_of, unknown_keys, validate_change};
use crate::api::config::{Config, ConfigProblem};
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::definitions::info::ConfigInfos;
use crate::definitions::secret;
use crate::kafka::{TopicLog, data_problems};
use crate::metrics::{self, Skipped};
use crate::plugins::Plugins;

#[derive(Debug)]
pub(crate) struct Started {
    pub shared: Arc<Shared>,
    pub machine: Arc<Mutex<Machine>>,
    pub progress: ProgressMap,
    pub events: mpsc::Sender<Message>,
    pub shares: mpsc::Sender<NewAssignment>,
    pub config_log: TopicLog,
    /// The same log, for leader-only writes.
    pub leader_log: TopicLog,
    pub status_log: Option<TopicLog>,
    /// Serializes config changes, so that a request's checks still hold when it writes.
    pub write_lock: tokio::sync::Mutex<()>,
    /// Prevents sets of task configs and their commits from interleaving.
    pub task_config_lock: tokio::sync::Mutex<()>,
    pub role: watch::Sender<Role>,
    pub peers: Peers,
    pub task_counts: TaskCounts,
    pub leader_producer: LeaderProducer,
    pub skipped: Skipped,
    pub cluster_id: String,
}

/// A worker's startup state, including the last startup error.
#[derive(Clone, Debug)]
pub(crate) enum Phase {
    Starting(String),
    Started(Arc<Started>),
    Closed,
}

/// A cloneable handle to a worker's herder.
#[derive(Clone, Debug)]
pub struct Herder {
    pub(crate) phase: watch::Receiver<Phase>,
    pub(crate) changes: watch::Receiver<u64>,
    pub(crate) plugins: Plugins,
    pub(crate) settings: crate::settings::WorkerSettings,
    /// Confines the files of connectors created through this handle. `None` is unrestricted.
    pub(crate) files: Option<FilesDir>,
    /// Whether writes through this handle run live validation first.
    pub(crate) validates_live: bool,
    pub(crate) live_check_permits: Arc<tokio::sync::Semaphore>,
    /// The forwarding limit for requests through this handle.
    pub(crate) forward: Forward,
}

impl Herder {
    pub(crate) fn started(&self) -> Result<Arc<Started>, HerderError> {
        match &*self.phase.borrow() {
            Phase::Started(started) => Ok(Arc::clone(started)),
            Phase::Starting(reason) => Err(HerderError::Starting(reason.clone())),
            Phase::Closed => Err(HerderError::Closed),
        }
    }

    /// Waits until the worker has read its topics and takes requests.
    ///
    /// # Errors
    /// If the worker shuts down first.
    pub async fn ready(&self) -> Result<(), HerderError> {
        let mut phase = self.phase.clone();
        let done = phase.wait_for(|phase| matches!(phase, Phase::Started(_) | Phase::Closed)).await;
        done.map_err(|_| HerderError::Closed)?;
        self.started().map(|_| ())
    }

    /// Forwards a request to the leader. Returns `false` if this worker is the leader and must
    /// handle it.
    pub(super) async fn try_forward(&self, request: Request) -> Result<bool, HerderError> {
        self.started()?.forward_to_leader(&request, self.forward).await
    }

    /// Returns a counter that changes with every connector or task event.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.clone()
    }

    /// Returns this worker's plugins.
    pub fn plugins(&self) -> &Plugins {
        &self.plugins
    }

    pub fn settings(&self) -> &crate::settings::WorkerSettings {
        &self.settings
    }

    /// Returns the Kafka cluster ID.
    ///
    /// # Errors
    /// When the worker has not started.
    pub fn cluster_id(&self) -> Result<String, HerderError> {
        Ok(self.started()?.cluster_id.clone())
    }

    /// Validates a configuration without writing it. Works before the worker has started.
    pub fn validate(&self, config: &Config) -> ConfigInfos {
        let stored =
            config.get(crate::definitions::connector::NAME).and_then(|name| self.entry(name).ok());
        let stored = stored.as_ref().map(|entry| &*entry.config);
        let mut infos = validate_change(&self.plugins, &self.settings, config, stored);
        let outside = self.files.as_ref().map(|files| files.problems(&self.plugins, config));
        outside.into_iter().flatten().for_each(|problem| infos.refuse(problem));
        infos
    }

    /// Returns a configuration's problems with their keys.
    pub fn check(&self, config: &Config) -> Vec<ConfigProblem> {
        self.validate(config).problems()
    }

    /// Returns unrecognized, possibly misspelled keys. Kafka ignores them.
    pub fn unknown_keys(&self, config: &Config) -> Vec<String> {
        unknown_keys(&self.plugins, config)
    }

    pub(crate) fn metrics(&self) -> Result<String, HerderError> {
        let started = self.started()?;
        let tasks = started.progress.lock().clone();
        let register_tasks =
            |registry: &mut _| crate::tasks::metrics::register(registry, &self.settings, &tasks);
        let machine = started.machine.lock();
        let is_local = |id: &TaskId| machine.other_owner(&StatusKey::Task(id.clone())).is_none();
        let statuses = machine.all_task_statuses().filter(|(id, _)| is_local(id));
        let states = statuses.map(|(id, status)| (id.connector.as_str(), status.state.name()));
        let mut problems = Vec::new();
        for name in machine.config().connectors().keys() {
            if machine.other_owner(&StatusKey::Connector(name.clone())).is_none() {
                problems.push((name.as_str(), data_problems::read(&started.shared.offsets, name)));
            }
        }
        Ok(metrics::render(states, &problems, &started.skipped, register_tasks))
    }

    /// Returns all connector names.
    ///
    /// # Errors
    /// When the worker has not started.
    pub fn connectors(&self) -> Result<Vec<String>, HerderError> {
        Ok(self.started()?.machine.lock().config().connectors().keys().cloned().collect())
    }

    /// # Errors
    /// When there is no such connector.
    pub fn info(&self, name: &str) -> Result<ConnectorInfo, HerderError> {
        let entry = self.entry(name)?;
        let tasks = entry.applied.as_ref().map_or(0, |applied| applied.tasks.len());
        let tasks = (0..tasks).filter_map(|task| u32::try_from(task).ok());
        Ok(ConnectorInfo {
            name: name.to_owned(),
            config: self.redact_config(&entry.config),
            tasks: tasks.map(|task| TaskName { connector: name.to_owned(), task }).collect(),
            type_: self.connector_type(&entry.config),
        })
    }

    /// Returns a connector's target state.
    ///
    /// # Errors
    /// When there is no such connector.
    pub fn target(&self, name: &str) -> Result<TargetState, HerderError> {
        Ok(self.entry(name)?.target)
    }

    /// Returns each task's configuration.
    ///
    /// # Errors
    /// When there is no such connector.
    pub fn tasks(&self, name: &str) -> Result<Vec<TaskInfo>, HerderError> {
        let entry = self.entry(name)?;
        let Some(applied) = &entry.applied else { return Ok(Vec::new()) };
        let tasks = (0u32..).zip(&applied.tasks).map(|(task, config)| TaskInfo {
            id: TaskName { connector: name.to_owned(), task },
            config: secret::redact(def_of(&self.plugins, &applied.connector).as_ref(), config),
        });
        Ok(tasks.collect())
    }

    /// # Errors
    /// If the connector does not exist or has no status yet.
    pub fn status(&self, name: &str) -> Result<ConnectorStatus, HerderError> {
        let started = self.started()?;
        let machine = started.machine.lock();
        let not_found = || HerderError::NotFound(format!("No status found for connector {name}"));
        let entry = machine.config().get(name).ok_or_else(not_found)?;
        let key = StatusKey::Connector(name.to_owned());
        let tasks = machine.task_statuses(name).into_iter();
        Ok(ConnectorStatus {
            name: name.to_owned(),
            connector: ConnectorState::from(machine.status(&key).ok_or_else(not_found)?),
            tasks: tasks
                .map(|(id, status)| TaskState::new(id.task, status, machine.note(id)))
                .collect(),
            type_: self.connector_type(&entry.config),
        })
    }

    /// # Errors
    /// When there is no such task.
    pub fn task_status(&self, id: &TaskId) -> Result<TaskState, HerderError> {
        let started = self.started()?;
        let machine = started.machine.lock();
        let not_found = || HerderError::NotFound(format!("No status found for task {id}"));
        let status = machine.status(&StatusKey::Task(id.clone())).ok_or_else(not_found)?;
        Ok(TaskState::new(id.task, status, machine.note(id)))
    }

    /// Returns the topics that a connector has used.
    ///
    /// # Errors
    /// If the connector does not exist or topic tracking is disabled.
    pub fn topics(&self, name: &str) -> Result<Vec<String>, HerderError> {
        if !self.settings.topic_tracking {
            return Err(HerderError::Forbidden("Topic tracking is disabled.".to_owned()));
        }
        self.entry(name)?;
        Ok(self.started()?.machine.lock().topics(name))
    }

    pub(crate) fn entry(&self, name: &str) -> Result<ConnectorEntry, HerderError> {
        let started = self.started()?;
        let entry = started.machine.lock().config().get(name).cloned();
        entry.ok_or_else(|| HerderError::NotFound(format!("Connector {name} not found")))
    }

    fn redact_config(&self, config: &Config) -> Config {
        secret::redact(def_of(&self.plugins, config).as_ref(), config)
    }

    pub(crate) fn connector_type(&self, config: &Config) -> &'static str {
        let class = config.get(CONNECTOR_CLASS).map_or_default(String::as_str);
        self.plugins.connector(class).map_or("unknown", |(_, connector)| connector.kind().name())
    }
}
