//! The `vltava` binary as it is shipped: a release build with the feature `full`, packed relocations and no debug information.
//! All stages that need a running platform use this one.

use std::path::PathBuf;

use anyhow::Result;

use crate::process::{cargo, command, output, run};
use crate::workspace;

/// Unpacked, the binary's relocations are 9 MB, which every process reads at its start and keeps resident. The Dockerfile has the same flag.
const PACK_RELOCATIONS: &str = "-Clink-arg=-Wl,-z,pack-relative-relocs";
/// The first glibc that loads packed relocations, and the one in the image.
const PACKING_GLIBC: (u32, u32) = (2, 36);

/// Builds the binary (quick when nothing has changed) and gives its path.
pub(crate) fn binary() -> Result<PathBuf> {
    let mut build = cargo();
    build.args(["rustc", "--locked", "--release", "--package", "vltava", "--bin", "vltava"]);
    build.args(["--features", "full"]);
    if glibc().is_some_and(|version| version >= PACKING_GLIBC) {
        build.args(["--", PACK_RELOCATIONS]);
    }
    run(&mut build)?;
    let (built, shipped) = (
        workspace::target_dir().join("release/vltava"),
        workspace::target_dir().join("release/vltava.stripped"),
    );
    let is_current =
        shipped.metadata().and_then(|metadata| metadata.modified()).is_ok_and(|made| {
            built
                .metadata()
                .and_then(|metadata| metadata.modified())
                .is_ok_and(|built| built <= made)
        });
    if !is_current {
        run(command("strip").arg("--strip-debug").arg("-o").args([&shipped, &built]))?;
    }
    Ok(shipped)
}

/// The major and minor version of this machine's glibc.
fn glibc() -> Option<(u32, u32)> {
    let said = output(command("getconf").arg("GNU_LIBC_VERSION")).ok()?;
    let mut numbers = said.trim().strip_prefix("glibc ")?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}
