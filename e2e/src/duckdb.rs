//! DuckDB from conda-forge, used as an independent Parquet implementation.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::{install, process};

const VERSION: &str = "1.5.1";

/// Runs SQL in a directory and returns one `|`-separated line per row. Downloads no extensions.
pub fn run(dir: &Path, sql: &str) -> Result<String> {
    let mut duckdb = Command::new(install::conda("duckdb-cli", VERSION)?.join("duckdb"));
    duckdb.current_dir(dir).env("TZ", "UTC").args(["-batch", "-bail", "-list", "-noheader"]);
    process::run(&mut duckdb, &format!("SET autoinstall_known_extensions = false;\n{sql}"))
}
