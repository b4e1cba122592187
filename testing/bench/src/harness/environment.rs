//! The programs and scratch space available to a fixture.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::Options;

/// The flags of Kafka's start scripts.
const SERVER_FLAGS: [&str; 6] = [
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-XX:MaxInlineLevel=15",
];

#[derive(Debug, Clone)]
pub(crate) struct Environment {
    pub(crate) options: Options,
    pub(super) scratch: PathBuf,
}

impl Environment {
    /// Applies `--shrink` to the size of a round.
    pub(crate) fn scaled(&self, size: u64) -> u64 {
        size.div_ceil(self.options.shrink)
    }

    /// Creates a unique directory, which is deleted with the fixture.
    pub(crate) fn directory(&self, prefix: &str) -> Result<PathBuf> {
        Ok(tempfile::TempDir::with_prefix_in(format!("{prefix}-"), &self.scratch)?.keep())
    }

    pub(crate) fn vltava(&self) -> Result<Command> {
        match &self.options.vltava {
            Some(path) => Ok(Command::new(std::path::absolute(path)?)),
            None => self.program("vltava"),
        }
    }

    pub(super) fn baseline(&self) -> Result<Command> {
        let path = self.options.baseline.as_ref().context("set --baseline to a `vltava` binary")?;
        Ok(Command::new(std::path::absolute(path)?))
    }

    /// Returns a command for a binary next to this program.
    pub(crate) fn program(&self, name: &str) -> Result<Command> {
        let path = std::env::current_exe()?.with_file_name(name);
        ensure!(path.is_file(), "{} is missing; `cargo xtask bench` builds it", path.display());
        Ok(Command::new(path))
    }

    /// Returns an environment in which Java has Flink's jars instead of Kafka's, because Flink
    /// needs its own version of Kafka's client.
    pub(crate) fn for_flink(&self) -> Result<Self> {
        let directory = self.options.flink_lib.clone().filter(|path| path.is_dir());
        let directory = directory.context("set --flink-lib to the directory with Flink's jars")?;
        let mut environment = self.clone();
        environment.options.kafka_lib = Some(directory);
        Ok(environment)
    }

    /// Returns `java` with the flags of Kafka's scripts, and with Kafka's jars and `class_path`. The
    /// caller adds the heap size and the main class.
    pub(crate) fn java(&self, class_path: &[&Path]) -> Result<Command> {
        let mut command = Command::new("java");
        // Keeps compiler threads alive, because the CPU time of an exited thread cannot be read.
        command.args(SERVER_FLAGS).arg("-XX:-UseDynamicNumberOfCompilerThreads");
        command.arg("-cp").arg(self.class_path(class_path)?);
        Ok(command)
    }

    /// Compiles pairs of file name and source against Kafka's jars and `class_path`. Returns the
    /// class directory.
    pub(crate) fn compile_java(
        &self,
        sources: &[(&str, &str)],
        class_path: &[&Path],
    ) -> Result<PathBuf> {
        let classes = self.directory("classes")?;
        let mut javac = Command::new("javac");
        javac
            .args(["-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp"])
            .arg(self.class_path(class_path)?);
        for (name, source) in sources {
            std::fs::write(classes.join(name), source)?;
            javac.arg(classes.join(name));
        }
        let status = javac.status().context("failed to run javac; install a JDK")?;
        ensure!(status.success(), "javac failed with {status}");
        Ok(classes)
    }

    fn class_path(&self, additional: &[&Path]) -> Result<OsString> {
        let directory = self.options.kafka_lib.as_ref().filter(|path| path.is_dir());
        let directory = directory.context("set --kafka-lib to the directory with Kafka's jars")?;
        let jars = std::path::absolute(directory)?.join("*");
        Ok(std::env::join_paths([&[jars.as_path()], additional].concat())?)
    }
}
