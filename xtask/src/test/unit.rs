//! Every test that needs nothing but the clone. Those of the simulation are a stage of their own: they have no
//! deadlines, so they can run in the background.

use std::process::Command;

use anyhow::Result;

use crate::process;

/// In the names of the simulation's tests.
const SIMULATED: &str = "simulated::";

pub(crate) fn run() -> Result<()> {
    process::run(of_workspace().args(["--", "--skip", SIMULATED]))
}

/// Runs what [`run`] skips.
pub(super) fn simulation() -> Command {
    let mut cargo = of_workspace();
    cargo.args(["--tests", "--quiet", "--", SIMULATED]);
    cargo
}

fn of_workspace() -> Command {
    let mut cargo = process::cargo();
    cargo.args(["test", "--workspace", "--locked"]);
    cargo
}
