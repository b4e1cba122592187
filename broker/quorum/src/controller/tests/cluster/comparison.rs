//! Elections that compare logs.

use std::time::Duration;

use super::*;
use crate::features::LOG_REPORTS;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Describes a log by its epochs with their first offsets, its end and its high watermark.
fn log(epochs: &[(i32, i64)], end_offset: i64, committed_offset: i64) -> LogReport {
    let epochs = epochs.to_vec();
    let integrity = Integrity::Unverified;
    LogReport {
        leader_epoch: -1,
        epochs,
        end_offset,
        committed_offset,
        integrity,
        last_damaged: None,
        was_alone: false,
    }
}

fn of_length(end_offset: i64) -> LogReport {
    log(&[(0, 0)], end_offset, 0)
}

/// Creates three replicas that have crashed, broker 0 last.
fn crashed(min_isr: usize) -> World {
    let mut world = World::new(0);
    world.controller.settings.min_insync_replicas = min_isr;
    (0..3).for_each(|id| world.restart(id));
    assert_eq!(world.create(vec![assigned("t", &[(0, &[0, 1, 2])])]), [ErrorCode::NONE]);
    for broker_id in [1, 2, 0] {
        world.run(FenceBroker { broker_id, broker_epoch: world.epoch_of(broker_id) });
    }
    world.now_ms += 2 * SESSION_MS;
    world
}

impl World {
    fn restart(&mut self, broker_id: i32) {
        self.restart_on(broker_id, broker_id as u8 + 1);
    }

    fn restart_on(&mut self, broker_id: i32, disk: u8) {
        let command = RegisterBroker {
            broker_id,
            incarnation_id: self.entropy.uuid(),
            directory_id: Uuid([disk; 16]),
            previous_broker_epoch: self.epoch_of(broker_id),
            host: "h".into(),
            port: 1,
            rack: None,
            features: vec![("metadata.version".into(), 27), (LOG_REPORTS.into(), 0)],
            now_ms: self.now_ms,
        };
        self.run(command).unwrap();
        self.heartbeat(broker_id, false);
    }

    fn reports(&self, logs: &[(i32, LogReport)], waited: Duration) -> PartitionReports {
        let leader_epoch = self.at("t").leader_epoch;
        let replicas = logs.iter().map(|(id, log)| {
            let log = Some(LogReport { leader_epoch, ..log.clone() });
            (*id, ReplicaReport { broker_epoch: self.epoch_of(*id), log })
        });
        let topic_id = self.controller.image().topic("t").unwrap().id;
        PartitionReports { topic_id, partition: 0, replicas: replicas.collect(), waited }
    }

    /// Returns the leader and whether its election was clean.
    fn elect(
        &mut self,
        reports: PartitionReports,
        is_manual: bool,
    ) -> Result<(i32, bool), Blocked> {
        let command = ElectByLogs { partitions: vec![reports], is_manual, timeout: TIMEOUT };
        loop {
            match self.run(command.clone()).remove(0) {
                ElectionOutcome::Nominated => {}
                ElectionOutcome::Blocked(reason) => return Err(reason),
                ElectionOutcome::NotNeeded => panic!("the partition has a leader"),
                ElectionOutcome::Elected { leader, is_clean, .. } => {
                    assert_eq!(self.at("t").leader, leader);
                    return Ok((leader, is_clean));
                }
            }
        }
    }

    /// Starts the brokers of `logs`, and runs an automatic election.
    fn compare(&mut self, logs: &[(i32, LogReport)], waited: Duration) -> Result<i32, Blocked> {
        logs.iter().for_each(|(id, _)| self.restart(*id));
        self.elect(self.reports(logs, waited), false).map(|(leader, _)| leader)
    }
}

#[test]
fn longer_log_leads_instead_of_restarted_leader() {
    let mut world = crashed(1);
    let waiting = world.compare(&[(0, of_length(5))], TIMEOUT / 2);
    assert_eq!(waiting, Err(Blocked::Comparing(vec![1, 2])));
    let logs = [(0, of_length(5)), (1, of_length(7)), (2, of_length(9))];
    assert_eq!(world.compare(&logs, Duration::ZERO), Ok(2));
    assert_eq!(world.roles("t"), (2, vec![2], vec![]));
    assert!(!world.controller.image().features().contains_key(LOG_REPORTS));
}

#[test]
fn timeout_applies_only_if_a_second_replica_confirms_the_log() {
    let committed = |end_offset| log(&[(0, 0)], end_offset, end_offset);
    let alone = crashed(1).compare(&[(0, committed(5))], 100 * TIMEOUT);
    assert_eq!(alone, Err(Blocked::Comparing(vec![1, 2])));

    let with = |other| crashed(1).compare(&[(0, committed(5)), (1, committed(other))], TIMEOUT);
    assert_eq!(with(5), Ok(0));
    // One log says nothing about later records, and the other shows that broker 0 has lost some.
    assert_eq!(with(4), Err(Blocked::Comparing(vec![2])));
    assert_eq!(with(6), Err(Blocked::Comparing(vec![2])));

    let both_eligible = [(0, committed(5)), (2, committed(6))];
    assert_eq!(crashed(2).compare(&both_eligible, TIMEOUT), Ok(2));
}

#[test]
fn timeout_applies_only_if_enough_replicas_could_commit() {
    let sole = [(0, LogReport { was_alone: true, ..of_length(5) })];
    assert_eq!(crashed(1).compare(&sole, TIMEOUT), Ok(0));
    let mut world = crashed(2);
    let alone = world.compare(&sole, 100 * TIMEOUT);
    assert_eq!(alone, Err(Blocked::Comparing(vec![1, 2])));
    assert_eq!(world.compare(&[(0, of_length(5)), (1, of_length(5))], TIMEOUT), Ok(0));
    assert_eq!(world.roles("t"), (0, vec![0], vec![2]));
}

#[test]
fn longer_log_does_not_lead_with_a_damaged_record_that_only_it_has() {
    for (damaged, expected) in [(4, 0), (5, 2)] {
        let longer = LogReport { last_damaged: Some(damaged), ..of_length(9) };
        let logs = [(0, longer), (1, of_length(5)), (2, of_length(5))];
        assert_eq!(crashed(2).compare(&logs, Duration::ZERO), Ok(expected));
    }
    // The eligible replica is outdated too.
    let longest = LogReport { last_damaged: Some(8), ..of_length(9) };
    let logs = [(0, of_length(5)), (1, of_length(7)), (2, longest)];
    assert_eq!(crashed(1).compare(&logs, Duration::ZERO), Ok(1));
}

#[test]
fn replica_that_has_kept_running_leads_immediately() {
    let verified = LogReport { integrity: Integrity::Verified, ..of_length(5) };
    assert_eq!(crashed(2).compare(&[(0, verified)], Duration::ZERO), Ok(0));
}

#[test]
fn later_epoch_wins_only_with_committed_records() {
    let eligible = log(&[(0, 0)], 9, 5);
    for (committed_offset, expected) in [(5, 0), (6, 1)] {
        let diverged = log(&[(0, 0), (1, 5)], 7, committed_offset);
        let logs = [(0, eligible.clone()), (1, diverged), (2, of_length(1))];
        assert_eq!(crashed(1).compare(&logs, Duration::ZERO), Ok(expected));
    }
}

#[test]
fn missing_committed_records_need_an_unclean_election() {
    let short = LogReport { integrity: Integrity::Incomplete, ..log(&[(0, 0)], 3, 8) };
    let logs = |best| [(0, short.clone()), (1, of_length(2)), (2, of_length(best))];
    assert_eq!(crashed(1).compare(&logs(8), Duration::ZERO), Ok(2));
    assert_eq!(crashed(1).compare(&logs(8)[..2], TIMEOUT), Err(Blocked::Comparing(vec![2])));

    let mut world = crashed(1);
    let missing = Blocked::RecordsMissing { end_offset: 6, committed_offset: 8 };
    assert_eq!(world.compare(&logs(6), TIMEOUT), Err(missing));
    assert_eq!(world.elect(world.reports(&logs(6), Duration::ZERO), true), Ok((2, false)));
}

#[test]
fn unclean_election_prefers_the_latest_epoch_and_waits_for_running_brokers() {
    let mut world = crashed(1);
    world.restart_on(0, 77);
    [1, 2].into_iter().for_each(|id| world.restart(id));
    let logs = [(0, log(&[], 0, 0)), (1, of_length(9)), (2, log(&[(0, 0), (1, 5)], 7, 0))];
    assert_eq!(world.elect(world.reports(&logs, TIMEOUT), false), Err(Blocked::NoEligible));
    let early = world.elect(world.reports(&logs[..2], Duration::ZERO), true);
    assert_eq!(early, Err(Blocked::Comparing(vec![2])));
    assert_eq!(world.elect(world.reports(&logs, Duration::ZERO), true), Ok((2, false)));
}

#[test]
fn ignores_report_from_before_a_restart() {
    let mut world = crashed(1);
    (0..3).for_each(|id| world.restart(id));
    let reports = world.reports(&[0, 1, 2].map(|id| (id, of_length(5))), Duration::ZERO);
    world.restart(1);
    assert_eq!(world.elect(reports, false), Err(Blocked::Comparing(vec![1])));
}

#[test]
fn metadata_decides_while_a_broker_cannot_report_its_log() {
    let mut world = crashed(1);
    world.rejoin(0, world.epoch_of(0), 1);
    assert_eq!(world.roles("t"), (0, vec![0], vec![]));
}
