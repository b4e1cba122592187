//! Whole clusters from fixed seeds. More: `cargo xtask sim --seeds N`, `cargo xtask sim --bugs`.
#![allow(clippy::print_stdout)] // how many seeds a bug takes is worth knowing

use sim::cluster::{Bug, Mistake, Report, Scenario, run};
use sim::many::find_bugs;

/// Of each scenario.
const SEEDS: u64 = 5;
/// Of those in which something that must happen does so in few runs: a topic gets partitions, a
/// folder is removed.
const MORE_SEEDS: u64 = 15;
/// A planted bug must be found within so many seeds of its scenario; `cargo xtask sim --bugs` looks
/// for the rare ones too.
const BUG_SEEDS: u64 = 200;

#[test]
fn clusters_keep_their_promises() {
    let totals: Vec<Report> = std::thread::scope(|scope| {
        let threads: Vec<_> =
            Scenario::ALL.into_iter().map(|scenario| scope.spawn(move || runs(scenario))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a run that holds")).collect()
    });
    let mut total = Report::default();
    totals.iter().for_each(|report| total.add(report));
    // A simulation in which nothing happens shows nothing.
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
fn planted_bugs_are_found() {
    let bugs: Vec<Bug> = Bug::all().into_iter().filter(|bug| !bug.is_rare()).collect();
    are_found(&bugs, BUG_SEEDS);
}

#[test]
fn planted_bugs_are_found_in_streams_groups_too() {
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

/// Its records were deleted, a replica with a new disk has taken an old batch once more, and the
/// answer names the first copy.
#[test]
fn a_producer_goes_on_whose_sequence_has_gone_back() {
    run(Scenario::Disks, 1_225_000_469, None, false).unwrap();
}

#[test]
fn a_machine_that_has_stopped_within_a_read_withdraws_no_replica() {
    run(Scenario::Everything, 1_226_000_458, None, false).unwrap();
}

#[test]
fn nobody_is_lost_for_good_while_another_machine_is_paused() {
    run(Scenario::Transactions, 1_227_001_183, None, false).unwrap();
}

#[test]
fn a_coordinator_whose_metadata_lags_leaves_no_transaction_open() {
    run(Scenario::Partitions, 1_227_000_081, None, false).unwrap();
}

#[test]
fn a_producer_changes_to_version_2_of_transactions_under_a_new_epoch() {
    run(Scenario::Transactions, 1_229_001_226, None, false).unwrap();
}

#[test]
fn a_seed_gives_the_same_run_again() {
    for scenario in
        [Scenario::Everything, Scenario::Disks, Scenario::Topics, Scenario::Transactions]
    {
        assert_eq!(run(scenario, 1, None, false), run(scenario, 1, None, false));
    }
}
