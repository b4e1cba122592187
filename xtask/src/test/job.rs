//! Child processes that can be stopped together with their descendants.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::Outcome;
use crate::{process, workspace};

/// Runs a command, and kills its process group when standard input closes.
const GUARD: &str = r#"exec 3<&0; { read -r _ <&3; kill 0; } & "$@" </dev/null 3<&-"#;

/// A running program. It is killed with its children on drop, and when this process dies.
#[derive(Debug)]
pub(super) struct Job {
    _stdin: Option<ChildStdin>,
    outcome: Receiver<Outcome>,
    log: Option<PathBuf>,
}

impl Job {
    /// Starts a program at the lowest priority, to use the CPU while a stage waits for servers.
    pub(super) fn background(name: &str, program: &Path, arguments: &[&str]) -> Result<Self> {
        Self::with_log(name, guarded().args(["nice", "-n", "19"]).arg(program).args(arguments))
    }

    /// Starts a program that has timeouts, and therefore needs its share of the CPU.
    pub(super) fn concurrent(name: &str, program: &Path, arguments: &[&str]) -> Result<Self> {
        Self::with_log(name, guarded().arg(program).args(arguments))
    }

    pub(super) fn foreground(program: &Path, arguments: &[&str]) -> Result<Self> {
        Self::spawn(guarded().arg(program).args(arguments), None)
    }

    fn with_log(name: &str, shell: &mut Command) -> Result<Self> {
        let log = workspace::cache_dir()?.join(format!("{name}.log"));
        let file = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        println!("{name} runs in the background, log in {}", log.display());
        Self::spawn(shell.stdout(file.try_clone()?).stderr(file), Some(log))
    }

    fn spawn(shell: &mut Command, log: Option<PathBuf>) -> Result<Self> {
        let start = Instant::now();
        let mut child = shell.spawn().context("cannot start sh")?;
        // `Child::wait` would close it.
        let stdin = child.stdin.take();
        let (sender, outcome) = mpsc::channel();
        std::thread::spawn(move || {
            let has_passed = child.wait().is_ok_and(|status| status.success());
            // The receiver is dropped after a timeout.
            let _ = sender.send(Outcome::finished(has_passed, start.elapsed()));
        });
        Ok(Self { _stdin: stdin, outcome, log })
    }

    /// Waits for the job and prints its log. Kills it after `timeout`.
    pub(super) fn wait(self, timeout: Duration) -> Result<Outcome> {
        let outcome = self.outcome.recv_timeout(timeout);
        if let Some(log) = &self.log {
            print!("{}", String::from_utf8_lossy(&std::fs::read(log)?));
        }
        Ok(outcome.unwrap_or(Outcome::TimedOut(timeout)))
    }
}

fn guarded() -> Command {
    let mut shell = process::command("sh");
    shell.args(["-c", GUARD, "job"]).process_group(0).stdin(Stdio::piped());
    shell
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn reports_the_exit_status() -> Result<()> {
        let run = |program: &str| Job::foreground(program.as_ref(), &[])?.wait(Duration::MAX);
        assert!(matches!(run("true")?, Outcome::Passed(_)));
        assert!(matches!(run("false")?, Outcome::Failed(_)));
        Ok(())
    }

    #[test]
    fn a_timeout_fails_the_job_and_kills_its_children() -> Result<()> {
        let (mut reader, writer) = std::io::pipe()?;
        let script = "echo started; (sleep 60; echo survived) & wait";
        let job = Job::spawn(guarded().args(["sh", "-c", script]).stdout(writer), None)?;
        reader.read_exact(&mut [0; "started\n".len()])?;
        let outcome = job.wait(Duration::ZERO)?;
        assert!(matches!(outcome, Outcome::TimedOut(_)), "{outcome:?}");
        assert!(outcome.is_failure());
        assert_eq!(std::io::read_to_string(reader)?, "");
        Ok(())
    }
}
