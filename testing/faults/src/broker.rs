//! Lifecycle of one broker process.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};

use crate::command::Subject;
use crate::disk::{Disk, DiskKind};
use crate::network::Network;
use crate::tool;

/// Grace period after SIGTERM, equal to a pod's default.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A broker, running or not; killed when dropped.
#[derive(Debug)]
pub(crate) struct Broker {
    pub(crate) id: usize,
    subject: Subject,
    pub(crate) disk: Disk,
    child: Option<Child>,
    pub(crate) log: PathBuf,
    clock: Option<Clock>,
    /// Whether it starts with an authorizer and a SASL listener.
    pub(crate) has_authentication: bool,
    /// The scenario's additional settings.
    pub(crate) settings: &'static [&'static str],
}

/// A per-broker wall clock.
#[derive(Debug)]
struct Clock {
    library: PathBuf,
    file: PathBuf,
}

impl Broker {
    pub(crate) fn new(id: usize, subject: Subject, disk: DiskKind, dir: &Path) -> Result<Self> {
        Ok(Self {
            id,
            subject,
            disk: Disk::new(disk, &dir.join(format!("broker-{id}")))?,
            child: None,
            log: dir.join(format!("broker-{id}.log")),
            clock: None,
            has_authentication: false,
            settings: &[],
        })
    }

    /// Sets the program for the next start.
    pub(crate) fn replace_program(&mut self, subject: &Subject) {
        self.subject = subject.clone();
    }

    /// Makes the wall clock adjustable from the next start.
    pub(crate) fn with_clock(&mut self, dir: &Path) -> Result<()> {
        let library = find_library("libfaketimeMT.so.1")
            .context("a clock that jumps needs Debian's package faketime")?;
        self.clock = Some(Clock { library, file: dir.join(format!("clock-{}", self.id)) });
        self.move_clock(0)
    }

    /// Offsets the wall clock by `seconds`. The monotonic clock is unaffected.
    pub(crate) fn move_clock(&self, seconds: i64) -> Result<()> {
        let clock = self.clock.as_ref().context("this broker has no separate clock")?;
        // Replace atomically, since the library may read the file at any time.
        let new = clock.file.with_extension("new");
        std::fs::write(&new, format!("{seconds:+}s\n"))?;
        Ok(std::fs::rename(new, &clock.file)?)
    }

    pub(crate) fn start(&mut self, brokers: usize, network: &Network) -> Result<()> {
        ensure!(self.child.is_none(), "broker {} runs already", self.id);
        let broker =
            self.subject.broker(self.id, brokers, &self.disk.data(), self.has_authentication)?;
        let mut command = network.in_broker(self.id);
        command.arg("env");
        if let Some(clock) = &self.clock {
            command.args(clock.environment());
        }
        command.arg(broker.get_program()).args(broker.get_args());
        if let Subject::Vltava(_) = self.subject {
            command.args(self.settings.iter().flat_map(|setting| ["--set", setting]));
        }
        let log = File::options().create(true).append(true).open(&self.log)?;
        self.child = Some(spawn(command, &log)?);
        Ok(())
    }

    /// Returns whether the process exists, even if paused.
    pub(crate) fn is_running(&mut self) -> Result<bool> {
        Ok(match &mut self.child {
            Some(child) => child.try_wait()?.is_none(),
            None => false,
        })
    }

    /// Returns the last output of a process that exited unexpectedly.
    pub(crate) fn unexpected_exit(&mut self) -> Result<Option<String>> {
        let Some(child) = &mut self.child else { return Ok(None) };
        let Some(status) = child.try_wait()? else { return Ok(None) };
        self.child = None;
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let last = log.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        // Report paths relative to the data directory.
        let last = last.replace(&format!("{}/", self.disk.data().display()), "");
        Ok(Some(format!("broker {} exited ({status}): {last}", self.id)))
    }

    pub(crate) fn process(&self) -> Result<u32> {
        Ok(self.child.as_ref().with_context(|| format!("broker {} does not run", self.id))?.id())
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        let pid = Pid::from_raw(self.process()? as i32).context("no process id")?;
        kill_process(pid, signal)
            .with_context(|| format!("cannot send {signal:?} to broker {}", self.id))
    }

    /// Sends SIGKILL and waits for the exit. Does nothing if already stopped.
    pub(crate) fn kill(&mut self) -> Result<()> {
        if let Some(mut child) = self.child.take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Sends SIGSTOP. Sockets stay open.
    pub(crate) fn pause(&self) -> Result<()> {
        self.signal(Signal::STOP)
    }

    /// SIGCONT.
    pub(crate) fn resume(&self) -> Result<()> {
        self.signal(Signal::CONT)
    }

    /// Sends SIGTERM and returns the shutdown time. Fails on a timeout or an unexpected exit
    /// status.
    pub(crate) fn terminate(&mut self) -> Result<Duration> {
        self.signal(Signal::TERM)?;
        let requested = Instant::now();
        let child = self.child.as_mut().context("it does not run")?;
        let status = loop {
            if let Some(status) = child.try_wait()? {
                break status;
            }
            if requested.elapsed() > STOP_TIMEOUT {
                self.kill()?;
                bail!("broker {} had not ended {STOP_TIMEOUT:?} after SIGTERM", self.id);
            }
            std::thread::sleep(POLL_INTERVAL);
        };
        self.child = None;
        ensure!(
            status.code() == Some(self.subject.exit_status()),
            "broker {} ended with {status} after SIGTERM",
            self.id
        );
        Ok(requested.elapsed())
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill().ok();
    }
}

impl Clock {
    fn environment(&self) -> [String; 6] {
        [
            format!("LD_PRELOAD={}", self.library.display()),
            format!("FAKETIME_TIMESTAMP_FILE={}", self.file.display()),
            "FAKETIME_CACHE_DURATION=1".to_owned(),
            "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned(),
            "DONT_FAKE_MONOTONIC=1".to_owned(),
            "NO_FAKE_STAT=1".to_owned(),
        ]
    }
}

fn spawn(mut command: Command, log: &File) -> Result<Child> {
    command
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log.try_clone()?)
        .spawn()
        .with_context(|| format!("cannot start {command:?}"))
}

/// Debian's library path depends on the architecture.
fn find_library(name: &str) -> Result<PathBuf> {
    let found = tool::run("find", ["/usr/lib", "-path", "*faketime*", "-name", name])?;
    let first = found.lines().next().with_context(|| format!("no {name} in /usr/lib"))?;
    Ok(PathBuf::from(first))
}
