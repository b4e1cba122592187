//! Remembers each stage's last pass on this machine.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::Stage;
use crate::workspace;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Pass {
    /// The tested commit, or `None` if the working tree differed from it.
    pub(super) commit: Option<String>,
    pub(super) duration: Duration,
}

/// Returns the stage's last run, if it passed.
pub(super) fn last_pass(stage: Stage) -> Option<Pass> {
    serde_json::from_slice(&fs::read(path(stage).ok()?).ok()?).ok()
}

/// Records a run of the stage: `None` if it failed.
pub(super) fn record(stage: Stage, pass: Option<Pass>) -> Result<()> {
    Ok(fs::write(path(stage)?, serde_json::to_vec(&pass)?)?)
}

fn path(stage: Stage) -> Result<PathBuf> {
    Ok(workspace::cache_dir()?.join(format!("{stage}.json")))
}
