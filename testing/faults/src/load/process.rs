//! A client process that logs its operations and their results.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::{DELIVERY_TIMEOUT_MS, POLL_INTERVAL};
use crate::history::{Client, Event};

/// Time for a client to flush and exit.
const END_TIMEOUT: Duration = Duration::from_millis(DELIVERY_TIMEOUT_MS as u64 + 30_000);

/// A driver that runs until its stdin closes or this is dropped.
#[derive(Debug)]
pub(super) struct Process {
    pub(super) name: String,
    child: Child,
    dir: PathBuf,
}

impl Process {
    pub(super) fn start(name: &str, mut command: Command, dir: &Path) -> Result<Self> {
        let child = command
            .stdin(Stdio::piped())
            .stdout(File::create(dir.join(format!("{name}.lines")))?)
            .stderr(File::create(dir.join(format!("{name}.errors")))?)
            .spawn()
            .with_context(|| format!("cannot start {command:?}"))?;
        Ok(Self { name: name.to_owned(), child, dir: dir.to_owned() })
    }

    pub(super) fn client(&self) -> Result<Client> {
        let text = std::fs::read_to_string(self.dir.join(format!("{}.lines", self.name)))?;
        Client::parse(&self.name, &text)
    }

    /// Returns the tail of its stderr.
    pub(super) fn errors(&self) -> String {
        let path = self.dir.join(format!("{}.errors", self.name));
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(5)..].join("\n")
    }

    /// Fails if the process exited unexpectedly.
    pub(super) fn check_alive(&mut self) -> Result<()> {
        if let Some(status) = self.child.try_wait()? {
            bail!("{} exited unexpectedly ({status}): {}", self.name, self.errors());
        }
        Ok(())
    }

    /// Stops all processes and waits for them to exit.
    pub(super) fn end_all<'a>(all: impl Iterator<Item = &'a mut Self>) -> Result<()> {
        let mut ending = Vec::new();
        for process in all {
            drop(process.child.stdin.take());
            ending.push(process);
        }
        ending.into_iter().try_for_each(Self::wait_for_end)
    }

    /// Waits for a one-shot reader to exit and returns its history.
    pub(super) fn read_to_end(mut self) -> Result<Client> {
        self.wait_for_end()?;
        let client = self.client()?;
        ensure!(
            client.events.iter().any(|(_, event)| *event == Event::End),
            "{} could not read everything: {}",
            self.name,
            self.errors()
        );
        Ok(client)
    }

    fn wait_for_end(&mut self) -> Result<()> {
        let end = Instant::now() + END_TIMEOUT;
        while self.child.try_wait()?.is_none() {
            if Instant::now() > end {
                bail!("{} did not end: {}", self.name, self.errors());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}
