//! Static checks of the code, the scripts and the dependencies.

use anyhow::Result;
use test_install::conda;

use crate::packages::{MICROMAMBA, Tool};
use crate::process::{self, cargo, checking_cargo, command, output};

pub(super) const TOOLS: &[Tool] = &[
    Tool::debian("shellcheck", "shellcheck", "checking scripts"),
    Tool::debian("c++", "g++", "libFuzzer"),
    MICROMAMBA,
];

pub(super) fn run() -> Result<()> {
    process::run(cargo().args(["fmt", "--all", "--check"]))?;
    // `--all-targets` omits the suites that have `test = false`.
    for targets in ["--all-targets", "--test=*"] {
        let clippy = ["clippy", "--locked", "--keep-going", "--all-features", targets];
        process::run(checking_cargo().args(clippy).args(["--", "--deny=warnings"]))?;
    }
    let scripts = output(command("git").args(["ls-files", "*.sh", "*/DEBIAN/p*", ".ci/run"]))?;
    process::run(command("shellcheck").arg("--severity=warning").args(scripts.lines()))?;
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
