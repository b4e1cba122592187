//! Debezium, MirrorMaker 2 and the AWS SDK, for the Connect benchmarks.

use std::path::PathBuf;

use anyhow::Result;
use test_install as install;

/// Fetches the jars and returns their directory.
pub(crate) fn install() -> Result<PathBuf> {
    install::maven("bench-connectors", include_str!("connectors.xml"))
}
