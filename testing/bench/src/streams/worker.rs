//! The process of a worker, ours or Kafka's. Both answer `GET /status`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde::Deserialize;

use crate::admin::request;
use crate::server::{self, Server};

const START_TIMEOUT: Duration = Duration::from_secs(60);
const START_POLL: Duration = Duration::from_millis(2);
/// Log lines shown on failure.
const LAST_LINES: usize = 20;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Status {
    state: String,
    message: Option<String>,
    processed: u64,
    failed: u64,
    restarts: u64,
    tasks: Vec<Task>,
}

#[derive(Debug, Deserialize)]
struct Task {
    restoring: bool,
}

impl Status {
    pub(super) fn is_running(&self) -> bool {
        self.state == "RUNNING" && !self.tasks.iter().any(|task| task.restoring)
    }
}

/// The clocks of a worker at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    pub(super) cpu_seconds: f64,
    pub(super) at: Instant,
}

#[derive(Debug)]
pub(super) struct Worker {
    process: Server,
    /// The worker's PID, even if `process` is a profiler.
    pid: u32,
    log: PathBuf,
    pub(super) spawned: Instant,
}

impl Worker {
    /// Starts the worker and waits until it responds on `port`.
    pub(super) fn spawn(
        command: Command,
        port: u16,
        log: &Path,
        pid_file: Option<&Path>,
    ) -> Result<Self> {
        let spawned = Instant::now();
        let process = Server::spawn(0, command, port)?;
        let mut worker = Self { pid: process.pid(), process, log: log.to_owned(), spawned };
        let noted = |file| std::fs::read_to_string(file).ok()?.trim().parse().ok();
        loop {
            let answer = worker.send("GET", "/status", "");
            worker.pid = pid_file.and_then(noted).unwrap_or(worker.pid);
            let Err(error) = answer else { return Ok(worker) };
            if worker.process.has_ended()? || spawned.elapsed() > START_TIMEOUT {
                worker.show_log();
                return Err(error.context("the worker does not start"));
            }
            std::thread::sleep(START_POLL);
        }
    }

    pub(super) fn send(&self, method: &str, path: &str, body: &str) -> Result<String> {
        let (status, answer) = request(&self.process.address, method, path, body)?;
        ensure!(status == 200, "{method} {path}: {status} {answer}");
        Ok(answer)
    }

    /// Fails if anything has failed in the worker.
    pub(super) fn status(&self) -> Result<Status> {
        let answer = self.send("GET", "/status", "").context("the worker does not answer")?;
        let status: Status = serde_json::from_str(&answer)?;
        let Status { state, message, failed, restarts, .. } = &status;
        ensure!(
            !state.contains("ERROR") && failed + restarts == 0,
            "the worker is {state}, with {failed} failed records and {restarts} restarts {}",
            message.as_deref().unwrap_or_default()
        );
        Ok(status)
    }

    /// Waits for a matching status and returns the last sample before it, which may be `first`.
    pub(super) fn until(
        &self,
        first: Sample,
        (timeout, poll): (Duration, Duration),
        is_wanted: impl Fn(&Status) -> bool,
    ) -> Result<Sample> {
        let mut before = first;
        loop {
            let (sample, status) = (self.sample()?, self.status()?);
            if is_wanted(&status) {
                return Ok(before);
            }
            let waited = first.at.elapsed();
            ensure!(waited < timeout, "the worker is {} after {waited:.0?}", status.state);
            before = sample;
            std::thread::sleep(poll);
        }
    }

    /// Waits for processing to start and returns the preceding sample.
    pub(super) fn begun(&self, started: Sample) -> Result<Sample> {
        self.until(started, (START_TIMEOUT, START_POLL), |s| s.is_running() || s.processed > 0)
    }

    /// Takes a sample that excludes JIT compiler time, which a long-running JVM no longer spends.
    pub(super) fn sample(&self) -> Result<Sample> {
        let mut cpu_seconds = server::cpu_seconds_of(self.pid)?;
        for thread in std::fs::read_dir(format!("/proc/{}/task", self.pid))? {
            // A thread may have ended meanwhile.
            let stat = std::fs::read_to_string(thread?.path().join("stat")).unwrap_or_default();
            if stat.contains(" CompilerThre") {
                cpu_seconds -= server::cpu_seconds_in(&stat)?;
            }
        }
        Ok(Sample { cpu_seconds, at: Instant::now() })
    }

    /// A size of `/proc/PID/status`, in bytes.
    pub(super) fn memory(&self, name: &str) -> Result<f64> {
        Ok(server::memory_of(self.pid, name)? as f64)
    }

    pub(super) fn reset_peak(&self) -> Result<()> {
        server::reset_peak(self.pid)
    }

    pub(super) fn show_log(&self) {
        let text = std::fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        eprintln!("{}", lines[lines.len().saturating_sub(LAST_LINES)..].join("\n"));
    }

    /// Stops the worker and lets any profiler finish writing its output.
    pub(super) fn stop(mut self) -> Result<()> {
        self.signal(Signal::TERM)?;
        self.process.wait_for_end()
    }

    fn signal(&mut self, signal: Signal) -> Result<()> {
        if !self.process.has_ended()? {
            kill_process(Pid::from_raw(self.pid as i32).context("no process id")?, signal)?;
        }
        Ok(())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.signal(Signal::KILL).ok();
    }
}
