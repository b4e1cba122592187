//! `cargo xtask sim`: runs seeded simulations on all cores.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::process::{cargo, run};

/// Default seed ranges do not overlap unless runs use more than this many seeds per second.
const SEEDS_PER_SECOND: u64 = 1_000;
const SEEDS_PER_SCENARIO: u64 = 100;
/// A search ends at the first detection, so only the rarest bugs need many seeds.
const SEEDS_PER_BUG: u64 = 2_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of seeds per scenario [default: 100], or at most per bug [default: 2000]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    /// First seed; by default, each run uses new seeds
    #[arg(long, value_name = "SEED")]
    first: Option<u64>,
    /// Run only this scenario
    #[arg(long, value_name = "NAME")]
    scenario: Option<String>,
    /// Search for deliberately injected bugs instead
    #[arg(long)]
    bugs: bool,
    /// Print every event of the first seed instead
    #[arg(long, requires = "scenario", conflicts_with = "bugs")]
    trace: bool,
    /// With --trace, activate this planted bug; with --bugs, search only for it
    #[arg(long, value_name = "NAME")]
    bug: Option<String>,
}

pub(crate) fn run_sim(args: &Args) -> Result<()> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let first = args.first.unwrap_or(since.as_secs() * SEEDS_PER_SECOND);
    let seeds = args.seeds.unwrap_or(if args.bugs { SEEDS_PER_BUG } else { SEEDS_PER_SCENARIO });
    let mut command = cargo();
    command.args(["run", "--locked", "--quiet", "--release", "--package", "sim"]);
    command.args(["--features=hooks", "--"]);
    command.arg(match args {
        Args { bugs: true, .. } => "bugs",
        Args { trace: true, .. } => "trace",
        _ => "all",
    });
    command.args(["--seeds", &seeds.to_string(), "--first", &first.to_string()]);
    command.args(args.scenario.iter().flat_map(|scenario| ["--scenario", scenario]));
    command.args(args.bug.iter().flat_map(|bug| ["--bug", bug]));
    run(&mut command)
}
