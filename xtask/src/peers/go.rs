//! franz-go, kafka-go and sarama, at the versions in `e2e/tests/clients/go/go.mod`.

use std::path::PathBuf;

use anyhow::Result;

use crate::packages::Tool;
use crate::process::{command, run};
use crate::workspace;

pub(crate) const TOOL: Tool =
    Tool::manual("go", "franz-go, kafka-go, sarama and pgx; 1.27 or later");

/// Builds the program that drives these clients, and returns its path. Go caches the build.
pub(crate) fn install() -> Result<PathBuf> {
    let program = workspace::cache_dir()?.join("peers/go-clients");
    run(command("go")
        .args(["-C", "e2e/tests/clients/go", "build", "-mod=readonly", "-trimpath"])
        .args(["-buildvcs=false", "-o"])
        .arg(&program)
        .envs([("CGO_ENABLED", "0"), ("GOWORK", "off")]))?;
    Ok(program)
}
