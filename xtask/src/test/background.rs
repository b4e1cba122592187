//! Background jobs without deadlines, which use idle cores while a stage waits for brokers, clients
//! or the linker.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};

use crate::{process, workspace};

/// Number of log lines shown on failure.
const LAST_LINES: usize = 200;

/// A lowest-priority process. Dropping it terminates the process and its children.
#[derive(Debug)]
pub(super) struct Job {
    name: String,
    child: Child,
    log: PathBuf,
}

impl Job {
    pub(super) fn start(name: &str, mut command: Command) -> Result<Self> {
        let log = workspace::cache_dir()?.join(format!("{name}.log"));
        let file = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        println!("{name} runs in the background, log in {}", log.display());
        command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        // A separate process group lets the children be reniced and terminated together.
        let child = command.process_group(0).spawn();
        let job = Self {
            name: name.to_owned(),
            child: child.with_context(|| format!("cannot start {name}"))?,
            log,
        };
        let group = job.child.id().to_string();
        // Best effort: at normal priority the job only slows down the stages.
        process::output(process::command("renice").args(["-n", "19", "-g", &group])).ok();
        Ok(job)
    }

    /// Waits for the job to finish and prints its log.
    pub(super) fn wait(mut self) -> Result<()> {
        let status = self.child.wait()?;
        let log = String::from_utf8_lossy(&std::fs::read(&self.log)?).into_owned();
        if !status.success() {
            let lines: Vec<&str> = log.lines().collect();
            let last = lines[lines.len().saturating_sub(LAST_LINES)..].join("\n");
            bail!("{} failed ({status}):\n{last}", self.name);
        }
        print!("{log}");
        Ok(())
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            let group = format!("-{}", self.child.id());
            process::command("kill").args(["--", &group]).status().ok();
            self.child.wait().ok();
        }
    }
}
