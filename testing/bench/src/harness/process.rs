//! Child processes and their ports.

use std::collections::BTreeSet;
use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use parking_lot::Mutex;

const TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const LOG_TAIL_LINES: usize = 15;

/// A child process that is killed when dropped.
#[derive(Debug)]
pub(crate) struct Process {
    child: Mutex<Child>,
    log: PathBuf,
}

impl Process {
    /// Starts `command` with its output in the file `log`.
    pub(crate) fn spawn(command: &mut Command, log: &Path) -> Result<Self> {
        let file = File::create(log)?;
        command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        let child = command.spawn().with_context(|| format!("failed to start {command:?}"))?;
        Ok(Self { child: Mutex::new(child), log: log.to_owned() })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.lock().id()
    }

    /// Polls `probe` until it succeeds. Fails with the end of the log if the process exits or the
    /// wait times out.
    pub(crate) fn until<T>(&self, what: &str, mut probe: impl FnMut() -> Result<T>) -> Result<T> {
        let started = Instant::now();
        loop {
            let exited = self.child.lock().try_wait()?;
            match (probe(), exited) {
                (Ok(value), _) => return Ok(value),
                (Err(_), Some(status)) => {
                    bail!("process ended ({status}) while waiting for {what}\n{}", self.log_tail());
                }
                (Err(error), None) if started.elapsed() > TIMEOUT => {
                    bail!("timed out waiting for {what}: {error:#}\n{}", self.log_tail());
                }
                // Backs off so that polling takes little CPU and adds at most 1% to a long wait.
                (Err(_), None) => std::thread::sleep(POLL_INTERVAL.max(started.elapsed() / 100)),
            }
        }
    }

    pub(crate) fn log_tail(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<_> = log.lines().collect();
        lines[lines.len().saturating_sub(LOG_TAIL_LINES)..].join("\n")
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub(crate) fn kill(&self) {
        let mut child = self.child.lock();
        child.kill().ok();
        child.wait().ok();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns a free loopback port that no earlier call has returned.
pub(crate) fn free_port() -> Result<u16> {
    static RETURNED: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    loop {
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        if RETURNED.lock().insert(port) {
            return Ok(port);
        }
    }
}
