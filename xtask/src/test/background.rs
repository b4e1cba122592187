//! Background jobs, which use the CPU while a stage waits for servers.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use anyhow::{Context, Result, ensure};

use crate::{process, workspace};

/// Runs a command at the lowest priority, and kills its process group when standard input closes.
const GUARD: &str = r#"exec 3<&0; { read -r _ <&3; kill 0; } & nice -n 19 "$@" </dev/null 3<&-"#;

/// A background program. It is killed with its children on drop, and when this process dies.
#[derive(Debug)]
pub(super) struct Job {
    child: Child,
    log: PathBuf,
}

impl Job {
    pub(super) fn start(name: &str, program: &Path, arguments: &[&str]) -> Result<Self> {
        let log = workspace::cache_dir()?.join(format!("{name}.log"));
        let file = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        println!("{name} runs in the background, log in {}", log.display());
        let mut shell = process::command("sh");
        shell.args(["-c", GUARD, name]).arg(program).args(arguments).process_group(0);
        let child = shell.stdin(Stdio::piped()).stdout(file.try_clone()?).stderr(file).spawn();
        Ok(Self { child: child.with_context(|| format!("cannot start {name}"))?, log })
    }

    /// Waits for the job and prints its log.
    pub(super) fn wait(mut self) -> Result<()> {
        // `Child::wait` would close it.
        let _stdin = self.child.stdin.take();
        let status = self.child.wait()?;
        print!("{}", String::from_utf8_lossy(&std::fs::read(&self.log)?));
        ensure!(status.success(), "the job failed ({status}); see {}", self.log.display());
        Ok(())
    }
}
