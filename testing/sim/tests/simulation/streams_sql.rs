//! SQL apps from fixed seeds. More: `cargo xtask sim --scenario streams-sql --seeds N`.
#![allow(clippy::print_stdout)] // prints the seed that finds each bug

use std::collections::BTreeSet;

use sim::bugs::STREAMS_SQL;
use sim::streams::sql::{View, run};

const SEEDS: u64 = 48;
/// Seed budget for finding a planted bug.
const BUG_SEEDS: u64 = 100;

#[test]
fn views_equal_their_queries_across_faults() {
    let mut total = sim::streams::Report::default();
    let mut aborted_transactions = 0;
    let mut variants = BTreeSet::new();
    for seed in 0..SEEDS {
        let report = run(seed, None, false).unwrap_or_else(|violation| panic!("{violation}"));
        assert!(report.rows > 0, "seed {seed}: {report:?}");
        total.add(&report.fleet);
        aborted_transactions += report.aborted_transactions;
        variants.insert((View::of(seed), report.is_single_task));
    }
    // Guard against a vacuous pass. Only the balances always run in a single task.
    assert_eq!(variants.len(), 2 * View::ALL.len() - 1, "{variants:?}");
    assert!(aborted_transactions > 10, "only {aborted_transactions} aborted transactions");
    assert!(total.kills > 100 && total.lost_volumes > 30, "{total:?}");
    assert!(total.cleaned > 100 && total.standby_records > 100, "{total:?}");
}

#[test]
fn detects_planted_bugs() {
    for &bug in STREAMS_SQL {
        let found = (0..BUG_SEEDS).find_map(|seed| run(seed, Some(bug), false).err());
        let found = found.unwrap_or_else(|| panic!("{bug} was not found"));
        assert_eq!(run(found.seed, None, false).err(), None, "the seed fails without {bug}");
        println!("{bug}: {found}");
    }
}

#[test]
fn same_seed_reproduces_run() {
    for seed in 0..View::ALL.len() as u64 {
        assert_eq!(run(seed, None, false), run(seed, None, false));
    }
}
