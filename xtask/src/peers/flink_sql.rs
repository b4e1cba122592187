//! Flink's runtime, its SQL planner and its Kafka connector, for the Streams benchmarks.

use std::path::PathBuf;

use anyhow::Result;
use test_install as install;

/// Fetches the jars and returns their directory.
pub(crate) fn install() -> Result<PathBuf> {
    install::maven("flink-sql", include_str!("flink_sql.xml"))
}
