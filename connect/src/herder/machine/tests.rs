//! Tests of the state machine's commands and statuses.

use super::super::config_record::ConfigRecord;
use super::super::names::{State, TargetState};
use super::*;

fn config(value: &str) -> Config {
    Config::from([("file".to_owned(), value.to_owned())])
}

fn connector(value: &str) -> Event {
    Event::Config(ConfigRecord::Connector { name: "a".into(), config: Some(config(value)) })
}

fn target(state: TargetState) -> Event {
    Event::Config(ConfigRecord::TargetState { name: "a".into(), state: Some(state) })
}

/// A fake worker that executes commands immediately. Each connector has one task with the
/// connector's configuration.
struct Worker {
    machine: Machine,
    log: Vec<String>,
    broken: bool,
    statuses: BTreeMap<String, String>,
}

impl Worker {
    fn new() -> Worker {
        let mut worker = Worker {
            machine: Machine::new("w:8083"),
            log: Vec::new(),
            broken: false,
            statuses: BTreeMap::new(),
        };
        worker.handle(Event::Replayed);
        worker
    }

    /// Handles an event and its follow-up events. Returns the actions performed.
    fn handle(&mut self, event: Event) -> Vec<String> {
        let mut events = std::collections::VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            for command in self.machine.handle(event) {
                events.extend(self.execute(command));
            }
        }
        std::mem::take(&mut self.log)
    }

    fn execute(&mut self, command: Command) -> Vec<Event> {
        match command {
            Command::StartConnector { name, epoch, config } => {
                self.log.push(format!("start {name}"));
                let configs = vec![(*config).clone()];
                vec![
                    Event::ConnectorRunning { name: name.clone(), epoch },
                    Event::TaskConfigs { name, epoch, configs },
                ]
            }
            Command::StopConnector { name, epoch } => {
                self.log.push(format!("stop {name}"));
                vec![Event::ConnectorStopped { name, epoch }]
            }
            Command::SplitWork { name, .. } => {
                self.log.push(format!("split {name}"));
                Vec::new()
            }
            Command::WriteConfig { records, .. } => {
                self.log.push(format!("write {}", records.len()));
                records.into_iter().map(Event::Config).collect()
            }
            Command::StartTask { id, epoch, paused, spec } => {
                let paused = if paused { " paused" } else { "" };
                self.log.push(format!("start {id} {}{paused}", spec.task["file"]));
                if self.broken {
                    return vec![Event::TaskFailed { id, epoch, trace: "broken".into() }];
                }
                vec![Event::TaskRunning { id, epoch }]
            }
            Command::StopTask { id, epoch } => {
                self.log.push(format!("stop {id}"));
                vec![Event::TaskStopped { id, epoch }]
            }
            Command::PauseTask { id, paused, .. } => {
                self.log.push(format!("{} {id}", if paused { "pause" } else { "resume" }));
                Vec::new()
            }
            Command::WriteStatus(record) => {
                let (key, value) = record.encode();
                match value {
                    Some(value) => self.statuses.insert(key, value),
                    None => self.statuses.remove(&key),
                };
                Vec::new()
            }
        }
    }

    fn state(&self, key: &StatusKey) -> Option<State> {
        self.machine.status(key).map(|status| status.state)
    }

    fn connector_state(&self) -> Option<State> {
        self.state(&StatusKey::Connector("a".into()))
    }

    fn task_state(&self) -> Option<State> {
        self.state(&StatusKey::Task(TaskId::new("a", 0)))
    }
}

#[test]
fn new_connector_generates_and_starts_tasks() {
    let mut worker = Worker::new();
    assert_eq!(worker.handle(connector("1")), ["start a", "write 2", "start a-0 1"]);
    assert_eq!(worker.connector_state(), Some(State::Running));
    assert_eq!(worker.task_state(), Some(State::Running));
    assert_eq!(
        worker.statuses["status-task-a-0"],
        r#"{"state":"RUNNING","trace":null,"worker_id":"w:8083","generation":1}"#
    );
}

#[test]
fn restarted_worker_starts_stored_jobs_without_writing() {
    let mut machine = Machine::new("w:8083");
    let task = ConfigRecord::Task { id: TaskId::new("a", 0), config: config("1") };
    for event in [
        connector("1"),
        Event::Config(task),
        Event::Config(ConfigRecord::Commit { name: "a".into(), tasks: 1 }),
        Event::Config(ConfigRecord::Restart {
            name: "a".into(),
            include_tasks: true,
            only_failed: false,
        }),
    ] {
        assert_eq!(machine.handle(event), []);
    }
    let mut worker = Worker { machine, log: Vec::new(), broken: false, statuses: BTreeMap::new() };
    assert_eq!(worker.handle(Event::Replayed), ["start a", "start a-0 1"]);
}

#[test]
fn does_not_start_tasks_of_stale_config() {
    let mut worker = Worker::new();
    worker.machine = Machine::new("w:8083");
    let task = ConfigRecord::Task { id: TaskId::new("a", 0), config: config("1") };
    let commit = ConfigRecord::Commit { name: "a".into(), tasks: 1 };
    for event in [connector("1"), Event::Config(task), Event::Config(commit), connector("2")] {
        assert!(worker.handle(event).is_empty());
    }
    assert_eq!(worker.handle(Event::Replayed), ["start a", "write 2", "start a-0 2"]);
}

#[test]
fn config_change_restarts_connector_then_tasks() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    assert_eq!(
        worker.handle(connector("2")),
        ["stop a", "start a", "write 2", "stop a-0", "start a-0 2"]
    );
    assert!(worker.handle(connector("2")).is_empty(), "nothing changed");
}

#[test]
fn pause_resume_and_stop() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    assert_eq!(worker.handle(target(TargetState::Paused)), ["pause a-0"]);
    assert_eq!(worker.connector_state(), Some(State::Paused));
    assert_eq!(worker.task_state(), Some(State::Paused));
    assert_eq!(worker.handle(target(TargetState::Started)), ["resume a-0"]);
    assert_eq!(worker.task_state(), Some(State::Running));
    assert!(!worker.machine.is_stopped("a"));
    assert_eq!(worker.handle(target(TargetState::Stopped)), ["stop a", "stop a-0", "write 1"]);
    assert_eq!(worker.connector_state(), Some(State::Stopped));
    assert_eq!(worker.task_state(), None);
    assert!(worker.machine.is_stopped("a"));
    let done = worker.handle(target(TargetState::Started));
    assert_eq!(done, ["start a", "write 2", "start a-0 1"]);
}

#[test]
fn creates_connector_paused_or_stopped() {
    let mut worker = Worker::new();
    worker.handle(target(TargetState::Paused));
    assert_eq!(worker.handle(connector("1")), ["start a", "write 2", "start a-0 1 paused"]);
    assert_eq!(worker.task_state(), Some(State::Paused));
    let mut worker = Worker::new();
    worker.handle(target(TargetState::Stopped));
    assert_eq!(worker.handle(connector("1")), ["write 1"]);
    assert_eq!(worker.connector_state(), Some(State::Stopped));
}

#[test]
fn deleting_connector_removes_statuses() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    let usage =
        TopicUse { topic: "lines".into(), connector: "a".into(), task: 0, discovered_ms: 1 };
    worker.handle(Event::TopicUsed(usage));
    assert_eq!(worker.machine.topics("a"), ["lines"]);
    let deleted = Event::Config(ConfigRecord::Connector { name: "a".into(), config: None });
    assert_eq!(worker.handle(deleted), ["stop a", "stop a-0"]);
    assert!(worker.statuses.is_empty(), "{:?}", worker.statuses);
    assert!(worker.machine.topics("a").is_empty());
}

#[test]
fn failed_task_stays_failed_until_restart() {
    let mut worker = Worker::new();
    worker.broken = true;
    worker.handle(connector("1"));
    assert_eq!(worker.task_state(), Some(State::Failed));
    let status = worker.machine.status(&StatusKey::Task(TaskId::new("a", 0))).unwrap();
    assert_eq!(status.trace.as_deref(), Some("broken"));
    assert!(worker.handle(connector("1")).is_empty());
    worker.broken = false;
    let restart =
        ConfigRecord::Restart { name: "a".into(), include_tasks: true, only_failed: true };
    assert_eq!(worker.handle(Event::Config(restart.clone())), ["start a-0 1"]);
    assert_eq!(worker.task_state(), Some(State::Running));
    assert!(worker.handle(Event::Config(restart)).is_empty(), "nothing is FAILED");
}

#[test]
fn reports_restarting_state_during_restart() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    let id = TaskId::new("a", 0);
    let commands = worker.machine.handle(Event::RestartTask { id: id.clone() });
    let epoch = commands
        .iter()
        .find_map(|command| match command {
            Command::StopTask { epoch, .. } => Some(*epoch),
            _ => None,
        })
        .unwrap();
    assert_eq!(worker.task_state(), Some(State::Restarting));
    assert_eq!(worker.handle(Event::TaskStopped { id, epoch }), ["start a-0 1"]);
    assert_eq!(worker.task_state(), Some(State::Running));
}

#[test]
fn ignores_events_of_stale_epoch() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    let id = TaskId::new("a", 0);
    worker.handle(Event::TaskFailed { id: id.clone(), epoch: 999, trace: "old".into() });
    worker.handle(Event::TaskStopped { id, epoch: 999 });
    worker.handle(Event::ConnectorFailed { name: "a".into(), epoch: 999, trace: "old".into() });
    assert_eq!(worker.task_state(), Some(State::Running));
    assert_eq!(worker.connector_state(), Some(State::Running));
}

#[test]
fn regenerates_partially_written_task_configs() {
    let mut machine = Machine::new("w:8083");
    machine.handle(connector("1"));
    machine.handle(Event::Config(ConfigRecord::Commit { name: "a".into(), tasks: 2 }));
    let mut worker = Worker { machine, log: Vec::new(), broken: false, statuses: BTreeMap::new() };
    assert_eq!(worker.handle(Event::Replayed), ["start a", "write 2", "start a-0 1"]);
}

#[test]
fn shutdown_stops_and_unassigns_all_jobs() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    assert!(!worker.machine.is_closed());
    assert_eq!(worker.handle(Event::Closing), ["stop a", "stop a-0"]);
    assert!(worker.machine.is_closed());
    assert_eq!(worker.connector_state(), Some(State::Unassigned));
    assert_eq!(worker.task_state(), Some(State::Unassigned));
}

#[test]
fn reports_status_message_until_cleared() {
    let mut worker = Worker::new();
    worker.handle(connector("1"));
    let id = TaskId::new("a", 0);
    let epoch = worker.machine.tasks[&id].epoch;
    let note = Some("waits for a file".to_owned());
    worker.handle(Event::TaskNote { id: id.clone(), epoch, note });
    assert_eq!(worker.machine.note(&id), Some("waits for a file"));
    worker.handle(Event::TaskFailed { id: id.clone(), epoch, trace: "x".into() });
    assert_eq!(worker.machine.note(&id), None);
}
