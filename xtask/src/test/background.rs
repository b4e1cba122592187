//! Work without deadlines that uses the cores while a stage waits for brokers, clients or the
//! linker.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};

use crate::{process, workspace};

/// Lines of the log that a failure shows.
const LAST_LINES: usize = 200;

/// A program that runs at the lowest priority. If it is dropped before it is done, it is ended with
/// its children.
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
        // A group of its own, so that its children have its priority and can be ended with it.
        let child = command.process_group(0).spawn();
        let job = Self {
            name: name.to_owned(),
            child: child.with_context(|| format!("cannot start {name}"))?,
            log,
        };
        let group = job.child.id().to_string();
        // Without this it is only in the way.
        process::output(process::command("renice").args(["-n", "19", "-g", &group])).ok();
        Ok(job)
    }

    /// Waits until it is done, and shows its log.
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
