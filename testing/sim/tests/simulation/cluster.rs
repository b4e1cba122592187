//! Whole clusters from fixed seeds. More: `cargo xtask sim --seeds N`, `cargo xtask sim --bugs`.
#![allow(clippy::print_stdout)] // prints the seeds needed to find each bug

use sim::cluster::{Bug, Mistake, Report, Scenario, run};
use sim::many::find_bugs;

/// Seeds per scenario.
const SEEDS: u64 = 5;
/// Seeds for scenarios that must cover rare events, such as adding partitions or removing a
/// directory.
const MORE_SEEDS: u64 = 15;
/// Seed budget for finding an injected bug. `cargo xtask sim --bugs` also searches for the rare
/// ones.
const BUG_SEEDS: u64 = 200;

#[test]
fn cluster_invariants_hold() {
    let totals: Vec<Report> = std::thread::scope(|scope| {
        let threads: Vec<_> =
            Scenario::ALL.into_iter().map(|scenario| scope.spawn(move || runs(scenario))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a run that holds")).collect()
    });
    let mut total = Report::default();
    totals.iter().for_each(|report| total.add(report));
    // Guard against a vacuous pass.
    assert!(total.acknowledged > 5_000, "{total:?}");
    assert!(total.elections > 300 && total.deaths > 300 && total.stops > 50, "{total:?}");
    assert!(total.transactions > 20, "{total:?}");
    assert!(total.full_disks > 2, "{total:?}");
    assert!(total.lost_disks > 3 && total.truncations > 50, "{total:?}");
    assert!(total.removed_folders > 0, "{total:?}");
    assert!(total.held_back > 100, "{total:?}");
    assert!(total.minimums > 20 && total.unregistered > 0, "{total:?}");
    assert!(total.deleted_topics > 10 && total.added_partitions > 5, "{total:?}");
}

fn runs(scenario: Scenario) -> Report {
    let mut total = Report::default();
    let seeds = match scenario {
        Scenario::Topics | Scenario::Disks => MORE_SEEDS,
        _ => SEEDS,
    };
    for seed in 0..seeds {
        let report = run(scenario, seed, None, false);
        let again = format!("cluster --scenario {} --first {seed} --seeds 1", scenario.name());
        total.add(&report.unwrap_or_else(|violation| panic!("{violation}; again: {again}")));
    }
    total
}

fn are_found(bugs: &[Bug], seeds: u64) {
    let mut missed = Vec::new();
    for (bug, found) in find_bugs(bugs, seeds) {
        let (name, scenario) = (bug.name(), bug.scenario().name());
        match found {
            Some(found) => {
                println!("{name} after {} seeds of {scenario}: {}", found.seed + 1, found.what);
            }
            None => missed.push(name),
        }
    }
    assert!(missed.is_empty(), "not found in {seeds} seeds: {missed:?}");
}

#[test]
fn detects_injected_bugs() {
    let bugs: Vec<Bug> = Bug::all().into_iter().filter(|bug| !bug.is_rare()).collect();
    are_found(&bugs, BUG_SEEDS);
}

#[test]
fn detects_injected_bugs_in_streams_groups() {
    for mistake in [
        Mistake::SilenceIsConsent,
        Mistake::TargetsUnwritten,
        Mistake::SessionsForgotten,
        Mistake::AssignmentsToldEarly,
    ] {
        let fails =
            |seed| run(Scenario::StreamsGroups, seed, Some(Bug::Broker(mistake)), false).err();
        let found = (0..BUG_SEEDS).find_map(fails);
        let found = found.unwrap_or_else(|| panic!("{mistake:?} is not found"));
        println!("{mistake:?} after {} seeds: {}", found.seed + 1, found.what);
    }
}

/// The producer's records were deleted, a replica with a new disk accepted an old batch again, and
/// the response refers to the first copy.
#[test]
fn producer_continues_after_sequence_regression() {
    run(Scenario::Disks, 1_225_000_469, None, false).unwrap();
}

#[test]
fn crash_during_read_withdraws_no_replica() {
    run(Scenario::Everything, 1_226_000_458, None, false).unwrap();
}

#[test]
fn no_machine_is_permanently_lost_while_another_is_paused() {
    run(Scenario::Transactions, 1_227_001_183, None, false).unwrap();
}

#[test]
fn a_coordinator_whose_metadata_lags_leaves_no_transaction_open() {
    run(Scenario::Partitions, 1_227_000_081, None, false).unwrap();
}

#[test]
fn producer_upgrades_to_transaction_v2_with_new_epoch() {
    run(Scenario::Transactions, 1_229_001_226, None, false).unwrap();
}

#[test]
fn same_seed_reproduces_run() {
    for scenario in
        [Scenario::Everything, Scenario::Disks, Scenario::Topics, Scenario::Transactions]
    {
        assert_eq!(run(scenario, 1, None, false), run(scenario, 1, None, false));
    }
}
