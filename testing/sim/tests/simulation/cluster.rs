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
    ] {
        assert!(total.count(event) >= least, "too few {event}: {total:?}");
    }
}

/// The first seed commits an unclean election together with the fencing of that leader. The second
/// ends its faults while fencing records are uncommitted. The third commits a replica's return to
/// the ISR together with its election.
#[test]
fn checks_allow_for_delayed_metadata_commits() {
    for (scenario, seed) in [
        (Scenario::Kills, 7_000_204),
        (Scenario::Clocks, 7_000_354),
        (Scenario::AnyLeader, 9_700_125),
    ] {
        run(scenario, seed, None, false).unwrap_or_else(|violation| panic!("{violation}"));
    }
}

/// One of two replicas loses its disk, and the other fails a sync while it opens its log.
#[test]
fn last_copy_leads_after_a_failed_sync() {
    run(Scenario::Disks, 9_400_018, None, false).unwrap_or_else(|violation| panic!("{violation}"));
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
        simulation.violations(0..BUG_SEEDS, bug).next().is_some()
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
