//! Static checks of the code, the scripts and the dependencies.

use anyhow::Result;
use test_install::conda;

use crate::packages::{MICROMAMBA, Tool};
use crate::process::{self, cargo, command, output};

pub(super) const TOOLS: &[Tool] = &[
    Tool::debian("shellcheck", "shellcheck", "checking scripts"),
    Tool::debian("c++", "g++", "libFuzzer"),
    MICROMAMBA,
];

pub(super) fn run() -> Result<()> {
    process::run(cargo().args(["fmt", "--all", "--check"]))?;
    for selection in [
        &["--all-features", "--all-targets"][..],
        // The suites that have `test = false`. This reuses the libraries of the first pass.
        &["--all-features", "--test=*"],
        // The README's `cargo run`: no optional features, and no code that the simulator replaces.
        &["--bin=vltava"],
    ] {
        let clippy = ["clippy", "--locked", "--keep-going"];
        process::run(cargo().args(clippy).args(selection).args(["--", "--deny=warnings"]))?;
    }
    let scripts = output(command("git").args(["ls-files", "*.sh", "*/DEBIAN/p*", ".ci/run"]))?;
    process::run(command("shellcheck").arg("--severity=warning").args(scripts.lines()))?;
    process::run(command(conda("mypy", "2.3.0")?.join("mypy")).args([
        "--strict",
        "--config-file=testing/sql-suites/mypy.ini",
        "services/sql/tests/peers",
        "testing/sql-suites",
    ]))?;
    // The licence check reads the packages of every platform. Advisories need the internet, so the
    // hosted workflow checks them.
    process::run(cargo().args(["fetch", "--locked"]))?;
    process::run(command(conda("cargo-deny", "0.19.0")?.join("cargo-deny")).args([
        "--workspace",
        "--offline",
        "check",
        "licenses",
        "bans",
        "sources",
    ]))
}
