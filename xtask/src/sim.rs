//! `cargo xtask sim`: runs seeded quorum and cluster simulations on all cores.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::process::{cargo, run};

/// Default seed ranges do not overlap unless runs use more than this many seeds per second.
const SEEDS_PER_SECOND: u64 = 1_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of seeds per scenario
    #[arg(long, value_name = "N", default_value_t = 100)]
    seeds: u64,
    /// First seed; by default, each run uses new seeds
    #[arg(long, value_name = "SEED")]
    first: Option<u64>,
    /// Run only this scenario; `quorum` is also accepted
    #[arg(long, value_name = "NAME")]
    scenario: Option<String>,
    /// Search for deliberately injected bugs instead, with the same number of seeds for each
    #[arg(long)]
    bugs: bool,
}

pub(crate) fn run_sim(args: &Args) -> Result<()> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let first = args.first.unwrap_or(since.as_secs() * SEEDS_PER_SECOND);
    let mut command = cargo();
    command.args(["run", "--locked", "--quiet", "--release", "--package", "sim"]);
    command.args(["--features=hooks", "--"]);
    command.arg(if args.bugs { "bugs" } else { "all" });
    command.args(["--seeds", &args.seeds.to_string(), "--first", &first.to_string()]);
    if let Some(scenario) = &args.scenario {
        command.args(["--scenario", scenario]);
    }
    run(&mut command)
}
