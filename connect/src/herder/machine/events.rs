//! Applies events from the config and status topics and from running jobs.

use super::super::config_record::ConfigRecord;
use super::super::names::TaskId;
use super::super::status_record::{StatusKey, StatusRecord, TopicUse};
use super::{Command, ConnectorRun, Epoch, Event, Machine, Phase, TaskRun};
use crate::config::Config;

impl Machine {
    pub(super) fn take_in(&mut self, event: Event, out: &mut Vec<Command>) {
        match event {
            Event::Config(ConfigRecord::Restart { name, include_tasks, only_failed }) => {
                if self.replayed {
                    self.restart(&name, include_tasks, only_failed);
                }
            }
            Event::Config(record) => self.take_config(record, out),
            Event::Status(record) => self.take_status(record),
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
            Event::TopicUsed(usage) => self.use_topic(usage, out),
            Event::TopicsReset { name } => self.reset_topics(&name, out),
            Event::RestartConnector { name } => self.restart(&name, false, false),
            Event::RestartTask { id } => self.restart_task(&id),
            Event::Closing => self.closing = true,
            task => self.take_task_event(task),
        }
    }

    fn take_task_event(&mut self, event: Event) {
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

    fn take_config(&mut self, record: ConfigRecord, out: &mut Vec<Command>) {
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

    fn take_status(&mut self, record: StatusRecord) {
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

    fn use_topic(&mut self, usage: TopicUse, out: &mut Vec<Command>) {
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
        let records = ConfigRecord::of_tasks(name, configs);
        out.push(Command::WriteConfig { name: name.to_owned(), epoch, records });
    }
}
