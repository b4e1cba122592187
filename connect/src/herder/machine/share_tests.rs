//! Tests of a worker in a group: what it runs, and which statuses it writes.

use super::super::config_record::ConfigRecord;
use super::super::status_record::StatusRecord;
use super::*;

fn task(number: u32) -> StatusKey {
    StatusKey::Task(TaskId::new("a", number))
}

/// The worker `w1`, which knows a connector with two tasks.
fn worker() -> Machine {
    let mut machine = Machine::in_group("w1");
    let connector = ConfigRecord::Connector { name: "a".into(), config: Some(Config::new()) };
    machine.handle(Event::Config(connector));
    for record in ConfigRecord::task_records("a", vec![Config::new(); 2]) {
        machine.handle(Event::Config(record));
    }
    assert_eq!(machine.handle(Event::Replayed), []);
    machine
}

fn assigned(generation: i32, tasks: &[u32]) -> Share {
    let tasks = tasks.iter().map(|task| TaskId::new("a", *task)).collect();
    Share { generation, tasks, ..Share::default() }
}

/// The worker, running task 0 in generation 5, and the task's epoch.
fn running() -> (Machine, Epoch) {
    let mut machine = worker();
    let commands = machine.assign(assigned(5, &[0]));
    let [Command::StartTask { id, epoch, .. }, Command::WriteStatus(_)] = &commands[..] else {
        panic!("{commands:?}");
    };
    machine.handle(Event::TaskRunning { id: id.clone(), epoch: *epoch });
    (machine, *epoch)
}

fn status(key: StatusKey, state: State, worker: &str, generation: i32) -> StatusRecord {
    let status = Status { state, trace: None, worker_id: worker.to_owned(), generation };
    StatusRecord::Status { key, status: Some(status) }
}

#[test]
fn releases_revoked_task_after_it_stops() {
    let (mut machine, epoch) = running();
    let id = TaskId::new("a", 0);
    let commands = machine.assign(assigned(6, &[]));
    assert_eq!(commands, [Command::StopTask { id: id.clone(), epoch }]);
    assert!(!machine.has_released());
    let commands = machine.handle(Event::TaskStopped { id, epoch });
    assert_eq!(commands, [Command::WriteStatus(status(task(0), State::Unassigned, "w1", 6))]);
    assert!(machine.has_released());
}

#[test]
fn owner_overwrites_late_status_of_previous_owner() {
    let (mut machine, _) = running();
    let own = status(task(0), State::Running, "w1", 5);
    for late in [State::Unassigned, State::Running] {
        let commands = machine.handle(Event::Status(status(task(0), late, "w2", 4)));
        assert_eq!(commands, [Command::WriteStatus(own.clone())]);
    }
    assert_eq!(machine.handle(Event::Status(own)), []);
    let successor = status(task(0), State::Running, "w2", 6);
    assert_eq!(machine.handle(Event::Status(successor)), [], "the group has advanced");
}

#[test]
fn late_status_does_not_override_other_worker() {
    let mut machine = worker();
    machine.handle(Event::Status(status(task(1), State::Running, "w2", 7)));
    machine.handle(Event::Status(status(task(1), State::Unassigned, "w3", 6)));
    assert_eq!(machine.other_owner(&task(1)), Some("w2"));
    machine.handle(Event::Status(status(task(1), State::Unassigned, "w2", 8)));
    assert_eq!(machine.other_owner(&task(1)), None);
}

#[test]
fn leader_corrects_statuses_of_lost_worker() {
    let mut machine = worker();
    for (number, worker) in [(0, "w2"), (1, "w3"), (2, "w3")] {
        let record = status(task(number), State::Running, worker, 3);
        assert_eq!(machine.handle(Event::Status(record)), []);
    }
    let workers = Some(["w1".to_owned(), "w2".to_owned()].into());
    let commands = machine.assign(Share { workers, ..assigned(4, &[]) });
    let expected = [
        status(task(1), State::Unassigned, "w1", 4),
        StatusRecord::Status { key: task(2), status: None },
    ];
    assert_eq!(commands, expected.map(Command::WriteStatus));
}

#[test]
fn owner_overwrites_late_task_configs_of_previous_owner() {
    let mut machine = worker();
    let share = Share { connectors: ["a".to_owned()].into(), ..assigned(5, &[]) };
    let commands = machine.assign(share);
    let Command::StartConnector { epoch, .. } = commands[0] else { panic!("{commands:?}") };
    machine.handle(Event::ConnectorRunning { name: "a".into(), epoch });
    let own = vec![Config::new(); 2];
    machine.handle(Event::TaskConfigs { name: "a".into(), epoch, configs: own.clone() });
    let mut commit = |configs| -> Vec<Command> {
        let records = ConfigRecord::task_records("a", configs).into_iter();
        records.flat_map(|record| machine.handle(Event::Config(record))).collect()
    };
    let late = vec![Config::from([("file".to_owned(), "old".to_owned())]); 2];
    let records = ConfigRecord::task_records("a", own.clone());
    assert_eq!(commit(late), [Command::WriteConfig { name: "a".into(), epoch, records }]);
    assert_eq!(commit(own), []);
}

#[test]
fn task_restarting_on_other_worker_is_not_stopped() {
    let mut machine = worker();
    let trace = Some(format!("{}: no database", crate::herder::TRYING_AGAIN));
    let status = Status { state: State::Failed, trace, worker_id: "w2".into(), generation: 3 };
    machine.handle(Event::Status(StatusRecord::Status { key: task(0), status: Some(status) }));
    assert!(machine.has_tasks_running("a"));
}
