//! The minimal broker in `bin/floor` as a benchmark subject.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use crate::server::{Cluster, Plan, Server, Subject, free_ports};

#[derive(Debug)]
pub(crate) struct Floor {
    binary: PathBuf,
}

impl Floor {
    /// Locates the binary next to the current executable.
    pub(crate) fn new() -> Result<Self> {
        let binary = std::env::current_exe()?.with_file_name("floor");
        ensure!(binary.is_file(), "{} is missing: `cargo build -p bench`", binary.display());
        Ok(Self { binary })
    }
}

impl Subject for Floor {
    fn name(&self) -> &'static str {
        "the floor"
    }

    fn start(&self, folder: &Path, plan: &Plan) -> Result<Cluster> {
        ensure!(plan.nodes == 1, "the floor has no replicas");
        let port = *free_ports(1)?.first().context("no free port")?;
        let started = Instant::now();
        let mut command = Command::new(&self.binary);
        command
            .args(["--port", &port.to_string(), "--data-dir"])
            .arg(folder.join("1/data"))
            .stdin(Stdio::null());
        Ok(Cluster::new(vec![Server::spawn(1, command, port)?], started))
    }
}
