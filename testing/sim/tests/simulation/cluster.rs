//! Clusters of real brokers, from fixed seeds. `cargo xtask sim` runs more.

use sim::bugs;
use sim::cluster::{Report, Scenario, detections, run};
use sim::runner::{Simulation, missed_bugs};

/// Seeds per scenario.
const SEEDS: u64 = 2;
/// The most seeds that finding a bug may take. `cargo xtask sim --bugs` also finds the rare ones.
const BUG_SEEDS: u64 = 200;

#[test]
fn cluster_invariants_hold() {
    let mut total = Report::default();
    for scenario in Scenario::ALL {
        // Faults leave few transactions complete.
        let seeds = if scenario == Scenario::Transactions { 2 * SEEDS } else { SEEDS };
        for seed in 0..seeds {
            let report = run(scenario, seed, None, false);
            total.add(&report.unwrap_or_else(|violation| panic!("{scenario:?}: {violation}")));
        }
    }
    // Guards against a vacuous pass.
    for (event, least) in [
        ("acknowledged batches", 2_000),
        ("consumed batches", 2_000),
        ("offset commits", 300),
        ("transactions", 20),
        ("confirmed acknowledgements", 200),
        ("imports", 10),
        ("elections", 300),
        ("crashes", 100),
        ("shutdowns", 10),
        ("truncations", 10),
        ("compactions", 50),
        ("lost disks", 1),
        ("deleted topics", 2),
        ("complete points", 60),
        ("partial points", 10),
        ("deleted objects", 500),
        ("offloaded logs", 50),
        ("audited batches", 500),
        ("store faults", 30),
        ("recoveries", 5),
        ("mirrored points", 20),
        ("switchovers", 2),
        ("failovers", 2),
    ] {
        assert!(total.count(event) >= least, "too few {event}: {total:?}");
    }
}

/// Runs seeds until one has all `events`. A pinned seed would lose them with the next change to the broker.
fn assert_passes_with(scenario: Scenario, events: &[&str]) {
    let has_events = (0..BUG_SEEDS).any(|seed| {
        let report = run(scenario, seed, None, false);
        let report = report.unwrap_or_else(|violation| panic!("{scenario:?}: {violation}"));
        events.iter().all(|event| report.count(event) > 0)
    });
    assert!(has_events, "{scenario:?} has no run with {events:?} in {BUG_SEEDS} seeds");
}

#[test]
fn checks_allow_for_an_election_that_commits_together_with_another_change() {
    assert_passes_with(Scenario::AnyLeader, &["batched elections"]);
}

#[test]
fn cluster_converges_without_a_machine_that_is_lost_after_clock_jumps() {
    assert_passes_with(Scenario::Clocks, &["lost machines"]);
}

#[test]
fn cluster_converges_after_a_disk_fails_while_a_broker_starts() {
    assert_passes_with(Scenario::Disks, &["disk failures at startup"]);
}

#[test]
fn keeps_committed_records_after_a_disk_returns_to_a_snapshot() {
    assert_passes_with(Scenario::Rollbacks, &["restored snapshots"]);
}

#[test]
fn damage_heals_after_a_lower_replication_factor_removes_the_last_intact_replica() {
    assert_passes_with(
        Scenario::Damage,
        &["damaged segments", "removals of the last intact replica"],
    );
}

#[test]
fn archive_heals_after_a_chunk_is_damaged_before_its_segments_are_removed() {
    assert_passes_with(
        Scenario::DamagedArchive,
        &["damaged objects", "chunks damaged before offloading"],
    );
}

#[test]
fn detects_planted_bugs() {
    let common = detections().into_iter().filter(|detection| !detection.is_rare);
    let in_streams_groups = [
        bugs::RevocationNotAwaited,
        bugs::TargetsNotPersisted,
        bugs::SessionsNotRestarted,
        bugs::GroupWriteAckedEarly,
    ];
    let searches = common.map(|detection| (detection.bug, detection.scenario));
    let searches = searches.chain(in_streams_groups.map(|bug| (bug, Scenario::StreamsGroups)));
    let searches = searches.map(|(bug, scenario)| (bug, Simulation::Cluster(scenario)));
    let missed = missed_bugs(searches.collect(), |bug, simulation| {
        simulation.detect(0..BUG_SEEDS, bug).is_some()
    });
    assert_eq!(missed, [], "not found in {BUG_SEEDS} seeds");
}

#[test]
fn same_seed_reproduces_every_packet() {
    for scenario in [
        Scenario::Everything,
        Scenario::Disks,
        Scenario::Topics,
        Scenario::Transactions,
        Scenario::Tiering,
        Scenario::Queues,
    ] {
        let first = run(scenario, 1, None, false).unwrap();
        assert_eq!(run(scenario, 1, None, false).unwrap(), first);
        assert_ne!(run(scenario, 2, None, false).unwrap().digest, first.digest);
    }
}
