//! `cargo xtask drill`: runs the on-call drill in `e2e/console/drill`.

use std::num::NonZeroU32;

use anyhow::Result;
use test_install::conda;

use crate::binary::Build;
use crate::packages::{self, MICROMAMBA, Tool};
use crate::peers;
use crate::process::{self, command};

const TOOLS: &[Tool] = &[
    Tool::debian("mount", "mount", "disks that fill up"),
    Tool::debian("unshare", "util-linux", "removing those disks after an interruption"),
    Tool::debian("strace", "strace", "slow disks"),
    Tool::debian("openssl", "openssl", "certificates that expire"),
    Tool::debian("promtool", "prometheus", "the tests of alert rules"),
    MICROMAMBA,
];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Run only the faults whose name matches this regular expression
    filter: Option<String>,
    /// Inject no fault, and check that a cluster under load raises nothing for this long
    #[arg(long, value_name = "MINUTES", conflicts_with = "filter")]
    soak: Option<NonZeroU32>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    packages::ensure(TOOLS)?;
    process::run(
        command("unshare")
            .args(["--mount", "e2e/console/run.sh", "--config=drill.config.ts"])
            .args(args.filter.iter().map(|filter| format!("--grep={filter}")))
            .envs(args.soak.map(|minutes| ("SOAK_MINUTES", minutes.to_string())))
            .env("PATH", peers::node::search_path()?)
            .env("PROMETHEUS", conda("prometheus", "2.34.0")?.join("prometheus"))
            .env("VLTAVA", Build::Core.binary()?),
    )
}
