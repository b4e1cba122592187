use std::time::Duration;

use super::*;
use crate::report::ClientTraffic;

const NODE: i32 = 1;
const FOLLOWER: i32 = 2;

/// Returns one character per observation: `!` if `cause` is found, and `.` if nothing is.
fn timeline(cause: Cause, observations: impl IntoIterator<Item = Observation>) -> String {
    let mut detector = Detector::new(NODE, Duration::from_secs(100));
    let at_fault = if cause == Cause::SlowFollower { FOLLOWER } else { NODE };
    let symbol = |observation| match detector.observe(observation).as_slice() {
        [] => '.',
        [finding] if finding.cause == cause && finding.broker == at_fault => '!',
        other => panic!("unexpected findings: {other:?}"),
    };
    observations.into_iter().map(symbol).collect()
}

/// An interval with this mean, or an idle one for 0.
fn mean(ms: u64) -> Latency {
    Latency { count: ms.min(2), total: Duration::from_millis(2 * ms), ..Latency::default() }
}

fn pending(seconds: u64) -> Latency {
    Latency { pending: Duration::from_secs(seconds), ..Latency::default() }
}

fn directory(state: DirectoryState) -> Observation {
    Observation { directories: [("/data".to_owned(), state)].into(), ..Default::default() }
}

fn flushes(flushes: Latency) -> Observation {
    directory(DirectoryState { flushes, ..Default::default() })
}

fn follower(state: FollowerState) -> Observation {
    Observation {
        has_controller: true,
        followers: [(FOLLOWER, state)].into(),
        ..Default::default()
    }
}

fn active(acks: Latency) -> FollowerState {
    FollowerState { is_active: true, acks, ..Default::default() }
}

#[test]
fn slow_disk_needs_sustained_latency() {
    let run = |ms: &[u64]| timeline(Cause::SlowDisk, ms.iter().copied().map(mean).map(flushes));
    assert_eq!(run(&[5, 300, 300, 300, 300, 300, 5]), "....!!.");
    assert_eq!(run(&[900, 900, 900, 50, 900, 900, 900]), ".......");
    assert_eq!(run(&[300, 0, 300, 0, 300, 0, 300, 0, 0, 0, 0]), "......!!!!.");
}

#[test]
fn reports_a_hung_flush_but_not_a_suspended_node() {
    assert_eq!(timeline(Cause::SlowDisk, [2, 7, 12, 0].map(pending).map(flushes)), "..!.");
    assert_eq!(timeline(Cause::SlowDisk, [pending(60), mean(60_000), mean(5)].map(flushes)), "...");
}

#[test]
fn full_disk_stays_reported_between_retries() {
    let full = |flag| directory(DirectoryState { was_full: flag == 1, ..Default::default() });
    assert_eq!(timeline(Cause::DiskFull, [0, 1, 0, 1, 0, 0, 0, 0].map(full)), ".!!!!!!.");
}

#[test]
fn nearly_full_volume_is_below_both_limits() {
    let volumes = [(1 << 40, 2 << 30), (1 << 30, 1 << 29), (0, 0), (1 << 30, 1 << 20)];
    let volume = |space| directory(DirectoryState { space: Some(space), ..Default::default() });
    assert_eq!(timeline(Cause::DiskFull, volumes.map(volume)), "...!");
}

#[test]
fn is_inconclusive_until_it_would_report_offline_logs() {
    let mut detector = Detector::new(NODE, Duration::ZERO);
    for (is_starting, expected) in [(true, false), (true, false), (false, false), (false, true)] {
        let offline_logs = u64::from(!is_starting);
        let observation = Observation { is_starting, offline_logs, ..Default::default() };
        assert_eq!(detector.observe(observation).len(), usize::from(expected));
        assert_eq!(detector.is_conclusive(), expected);
    }
}

#[test]
fn reports_offline_logs_once() {
    let offline = |has_failed| Observation {
        offline_logs: 3,
        ..directory(DirectoryState { has_failed, ..Default::default() })
    };
    assert_eq!(timeline(Cause::LogsOffline, [false, false, true].map(offline)), ".!!");
}

#[test]
fn reports_a_follower_that_delays_acknowledgements() {
    let samples = [5, 800, 800, 800, 800, 5].map(mean).map(active).map(follower);
    assert_eq!(timeline(Cause::SlowFollower, samples.clone()), "....!.");
    let isolated = samples.map(|sample| Observation { has_controller: false, ..sample });
    assert_eq!(timeline(Cause::SlowFollower, isolated), "......");
}

#[test]
fn frozen_follower_stays_reported_after_it_is_fenced() {
    let frozen = |age| follower(FollowerState { is_active: age < 9, ..active(pending(age)) });
    assert_eq!(timeline(Cause::SlowFollower, [3, 8, 13, 18, 0].map(frozen)), "..!!.");
}

#[test]
fn reports_a_growing_backlog() {
    let behind = |backlog_records| follower(FollowerState { backlog_records, ..active(mean(0)) });
    assert_eq!(timeline(Cause::SlowFollower, [1, 2, 3, 4, 5, 4].map(behind)), "....!.");
}

#[test]
fn ignores_restarts_and_reassignments() {
    let stopped = (1..9).map(|n| FollowerState { backlog_records: n, ..Default::default() });
    let restarted =
        (0..10).rev().map(|n| FollowerState { backlog_records: n, ..active(mean(900)) });
    let throttled = (0..9).map(|n| FollowerState { moving_records: n, ..active(mean(5)) });
    let moving = (0..8).rev().map(|n| FollowerState { moving_records: n, ..active(mean(900)) });
    let samples = stopped.chain(restarted).chain(throttled).chain(moving).map(follower);
    assert!(!timeline(Cause::SlowFollower, samples).contains('!'));
}

#[test]
fn hot_partition_is_busy_dominant_and_does_not_move() {
    let run = |loads: [PartitionLoad; 4]| {
        let observation = |load| Observation {
            busiest_partitions: [("orders".to_owned(), load)].into(),
            ..Default::default()
        };
        timeline(Cause::HotPartition, loads.map(observation))
    };
    let quiet = PartitionLoad { share: 0.9, compared: 3, ..Default::default() };
    let hot = PartitionLoad { records_per_second: 5e3, ..quiet };
    assert_eq!(run([hot; 4]), "...!");
    assert_eq!(run([PartitionLoad { bytes_per_second: 5e6, ..quiet }; 4]), "...!");
    assert_eq!(run([quiet; 4]), "....");
    assert_eq!(run([PartitionLoad { share: 0.5, ..hot }; 4]), "....");
    assert_eq!(run([PartitionLoad { compared: 1, ..hot }; 4]), "....");
    assert_eq!(run([0, 0, 1, 1].map(|partition| PartitionLoad { partition, ..hot })), "....");
}

#[test]
fn reports_a_throttled_principal_once() {
    let throttled = |throttled_ratio| Observation {
        clients: vec![ClientTraffic { throttled_ratio, ..Default::default() }; 2],
        ..Default::default()
    };
    assert_eq!(timeline(Cause::ThrottledClient, [0.1, 0.9, 0.1].map(throttled)), ".!.");
}

#[test]
fn reports_a_certificate_until_it_is_renewed() {
    let valid_for = |seconds| Observation {
        certificates: [("SSL".to_owned(), seconds)].into(),
        ..Default::default()
    };
    assert_eq!(timeline(Cause::CertificateExpiring, [101, 100, -1, 999].map(valid_for)), ".!!.");
}
