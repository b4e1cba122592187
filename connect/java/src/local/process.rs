//! The JVM as a child process that never outlives its parent.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, ChildStdin, Command};
use tokio::sync::Mutex;

use crate::error::{Error, java_cause};
use crate::work_dir::WorkDir;

/// Runs the start script, and stops its process group when standard input closes. That also happens
/// if the parent is killed.
const SUPERVISOR: &str = r#"exec 3<&0
(trap '' TERM; read -r _ <&3; kill -TERM 0; sleep 15; kill -KILL 0) &
export KAFKA_HEAP_OPTS="${KAFKA_HEAP_OPTS:--Xmx2G}"
exec sh "$0" worker"#;

#[derive(Debug)]
pub(super) struct Process {
    child: Mutex<Child>,
    group: Option<Pid>,
    stdin: Option<ChildStdin>,
    log: PathBuf,
}

impl Process {
    pub(super) fn spawn(kafka_home: &Path, work: &WorkDir) -> Result<Self, Error> {
        let log = work.path().join("worker.log");
        // A failed start is followed by one with the previous settings.
        if log.exists() {
            fs::rename(&log, log.with_extension("log.1")).map_err(Error::at(&log))?;
        }
        let file = File::create(&log).map_err(Error::at(&log))?;
        let mut child = Command::new("sh")
            .args(["-c", SUPERVISOR])
            .arg(work.script())
            .env("KAFKA_HOME", std::path::absolute(kafka_home).map_err(Error::at(kafka_home))?)
            .stdin(Stdio::piped())
            .stdout(file.try_clone().map_err(Error::at(&log))?)
            .stderr(file)
            .process_group(0)
            .spawn()
            .map_err(Error::at(Path::new("sh")))?;
        let group = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        let stdin = child.stdin.take();
        Ok(Self { child: Mutex::new(child), group, stdin, log })
    }

    pub(super) fn error(&self, reason: String) -> Error {
        Error::Process { reason, log: self.log.clone() }
    }

    pub(super) async fn read_log(&self) -> String {
        String::from_utf8_lossy(&tokio::fs::read(&self.log).await.unwrap_or_default()).into_owned()
    }

    /// Waits until the JVM exits, and returns the cause.
    pub(super) async fn exited(&self) -> Error {
        let status = self.child.lock().await.wait().await;
        let status = status.map_or_else(|error| error.to_string(), |status| status.to_string());
        let log = self.read_log().await;
        let cause = log.rfind("] ERROR ").and_then(|at| java_cause(&log[at..]));
        // The start script and the JVM itself print their errors without a time.
        let last_line = log.lines().next_back().filter(|line| !line.starts_with(['[', '\t']));
        self.error(match last_line.or(cause) {
            Some(cause) => format!("exited ({status}): {cause}"),
            None => format!("exited ({status})"),
        })
    }

    /// Lets the tasks commit their offsets, and waits until the JVM exits.
    pub(super) async fn stop(mut self) {
        drop(self.stdin.take());
        if let Err(error) = self.child.get_mut().wait().await {
            tracing::warn!(%error, "failed to wait for the Java worker");
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Some(group) = self.group {
            // This fails only if all of its processes have exited.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}
