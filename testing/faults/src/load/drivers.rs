//! Commands that start the clients.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::cluster::Cluster;
use crate::driver::Role;
use crate::tool;

const PYTHON_DRIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/drivers/load.py");
const JAVA_DRIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/drivers/Load.java");

const SIMPLE_LOG: &str = "org.apache.logging.log4j.simple.SimpleLoggerContextFactory";

#[derive(Debug, Clone)]
pub(crate) struct Drivers {
    python: PathBuf,
    class_path: String,
}

impl Drivers {
    /// Compiles the Java driver into `dir`; `python` has confluent-kafka.
    pub(crate) fn new(python: &Path, kafka_class_path: &str, dir: &Path) -> Result<Self> {
        let classes = dir.join("classes");
        tool::run_command(
            Command::new("javac")
                .args(["-cp", kafka_class_path, "-d"])
                .arg(&classes)
                .arg(JAVA_DRIVER),
            "",
        )
        .context("the Java load needs JDK 25 or later")?;
        let class_path = format!("{}:{kafka_class_path}", classes.display());
        Ok(Self { python: python.to_owned(), class_path })
    }

    pub(super) fn named(&self, cluster: &Cluster, name: &str) -> Command {
        if name == "java" { self.java(cluster) } else { self.python(cluster) }
    }

    pub(super) fn python(&self, cluster: &Cluster) -> Command {
        let mut command = cluster.network.in_clients();
        command.arg(&self.python).arg(PYTHON_DRIVER);
        command
    }

    fn java(&self, cluster: &Cluster) -> Command {
        let mut command = cluster.network.in_clients();
        command.args(["java", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-XX:+UseSerialGC"]);
        // Log to stderr without a configuration file.
        command.arg(format!("-Dlog4j2.loggerContextFactory={SIMPLE_LOG}"));
        command.arg("-Dorg.apache.logging.log4j.simplelog.level=WARN");
        command.args(["-cp", &self.class_path, "Load"]);
        command
    }

    /// Returns the command for a workload client built into the harness.
    pub(super) fn own(&self, cluster: &Cluster, part: Role, name: &str) -> Result<Command> {
        let mut command = cluster.network.in_clients();
        command.arg(std::env::current_exe()?).arg("drive").arg(part.argument());
        command.args([name, &cluster.bootstrap()]);
        Ok(command)
    }
}
