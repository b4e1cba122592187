//! The commands that start workers.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::job::{Job, System};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/drivers/streams");
/// Writes the PID to the file `$0` and execs the worker, so the PID is known even under a profiler.
const NOTE_PID: &str = r#"echo $$ > "$0" && exec "$@""#;

#[derive(Debug)]
pub(crate) struct Programs {
    vltava: PathBuf,
    worker: PathBuf,
    class_path: String,
}

impl Programs {
    /// Compiles the apps of Kafka Streams into `folder`.
    pub(crate) fn new(vltava: &Path, kafka_lib: &Path, folder: &Path) -> Result<Self> {
        let worker = std::env::current_exe()?.with_file_name("streams-worker");
        ensure!(worker.is_file(), "{} is missing: `cargo xtask bench` builds it", worker.display());
        let (jars, classes) =
            (format!("{}/*", kafka_lib.display()), folder.join("streams-classes"));
        let compiled = Command::new("javac")
            .args(["-proc:none", "-cp", &jars, "-sourcepath", SOURCES, "-d"])
            .args([&classes, &Path::new(SOURCES).join("Worker.java")])
            .status();
        ensure!(compiled.context("no javac")?.success(), "{SOURCES} does not compile");
        let class_path = format!("{}:{jars}", classes.display());
        Ok(Self { vltava: vltava.to_owned(), worker, class_path })
    }

    /// Keeps compiler threads alive, since an exited thread's CPU time cannot be read.
    pub(super) fn jvm(&self, port: u16, log: &Path) -> Result<Command> {
        let mut command = Command::new("java");
        command.args(["-Xmx1G", "-XX:-UseDynamicNumberOfCompilerThreads"]);
        command.args(["-cp", &self.class_path, "Worker", &port.to_string()]);
        logged(command, log)
    }

    pub(super) fn ours(
        &self,
        (system, job): (System, &Job),
        wrapper: &[String],
        port: u16,
        (log, pid_file): (&Path, &Path),
    ) -> Result<Command> {
        let mut words = wrapper.iter().map(String::as_str).chain(["sh", "-c", NOTE_PID]);
        let mut command = Command::new(words.next().context("no command")?);
        command.args(words).arg(pid_file);
        if system == System::Declared {
            let file = job.folder.join("app.yaml");
            std::fs::write(&file, job.yaml().context("the app is not there in YAML")?)?;
            command.arg(&self.vltava).args(["streams", "--app"]).arg(file);
        } else {
            command.arg(&self.worker).args(job.arguments());
        }
        command.args(["--bootstrap", &job.bootstrap, "--state-dir"]).arg(job.state_dir());
        command.args(["--admin-listen", &format!("127.0.0.1:{port}")]);
        logged(command, log)
    }
}

fn logged(mut command: Command, log: &Path) -> Result<Command> {
    let log = File::create(log)?;
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    Ok(command)
}
