//! A standalone Connect worker, ours or Kafka's, as a process with a REST API.

use std::fs::File;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::admin::request;
use crate::server::{Cluster, Server, free_ports};

const START_TIMEOUT: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(5);
/// The first setting saves Kafka's worker several seconds of class path scanning.
const SETTINGS: &str = "plugin.discovery=service_load\n\
    offset.storage.file.filename=offsets\n\
    key.converter=org.apache.kafka.connect.storage.StringConverter\n\
    value.converter=org.apache.kafka.connect.storage.StringConverter\n";

pub(super) struct Worker {
    /// One process, for its CPU time and memory.
    pub(super) process: Cluster,
    /// Time from start until `/health` first succeeds.
    pub(super) ready_after: Duration,
}

impl Worker {
    /// Runs `command` in `folder` with a properties file as its last argument. `more` holds
    /// additional properties.
    pub(super) fn start(
        mut command: Command,
        folder: &Path,
        bootstrap: &str,
        more: &str,
    ) -> Result<Self> {
        let port = *free_ports(1)?.first().context("no port")?;
        let own = format!("bootstrap.servers={bootstrap}\nlisteners=http://127.0.0.1:{port}\n");
        std::fs::write(folder.join("worker.properties"), own + SETTINGS + more)?;
        let log = File::create(folder.join("worker.out"))?;
        command.arg("worker.properties").current_dir(folder).stdout(log.try_clone()?).stderr(log);
        let started = Instant::now();
        let mut process = Cluster::new(vec![Server::spawn(0, command, port)?], started);
        while !matches!(request(&process.bootstrap, "GET", "/health", ""), Ok((200, _))) {
            process.check_alive()?;
            ensure!(started.elapsed() < START_TIMEOUT, "the worker does not become healthy");
            std::thread::sleep(POLL);
        }
        Ok(Self { process, ready_after: started.elapsed() })
    }

    /// Runs a connector until `is_done` succeeds, and returns the worker's CPU seconds.
    pub(super) fn run(
        &self,
        (name, config): (&str, &Value),
        is_done: impl FnMut() -> Result<()>,
    ) -> Result<f64> {
        let before = self.process.cpu_seconds()?;
        self.create(name, config)?;
        e2e::wait::until(name, super::TIMEOUT, is_done)?;
        let used = self.process.cpu_seconds()? - before;
        self.delete(name)?;
        Ok(used)
    }

    pub(super) fn create(&self, name: &str, config: &Value) -> Result<()> {
        self.send("POST", "/connectors", &json!({ "name": name, "config": config }).to_string())
    }

    pub(super) fn delete(&self, name: &str) -> Result<()> {
        self.send("DELETE", &format!("/connectors/{name}"), "")
    }

    fn send(&self, method: &str, path: &str, body: &str) -> Result<()> {
        let (status, answer) = request(&self.process.bootstrap, method, path, body)?;
        ensure!(status < 300, "{method} {path}: {status} {answer}");
        Ok(())
    }
}
