//! Kafka's own console producer and consumer, from the jars that `$KAFKA_CLASSPATH` names.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use e2e::process;

use crate::client::{Client, Record, from_lines, to_lines};

pub(crate) struct Java {
    classpath: String,
}

impl Java {
    pub(crate) fn from_environment() -> Result<Self> {
        Self::from_variable("KAFKA_CLASSPATH")
    }

    pub(crate) fn from_variable(name: &str) -> Result<Self> {
        let classpath = std::env::var(name)
            .with_context(|| format!("{name} names no jars: run `cargo xtask test --all`"))?;
        Ok(Self { classpath })
    }

    /// Compiles `sources` into `classes` and adds them to the class path.
    pub(crate) fn with_sources(self, sources: &str, classes: &Path) -> Result<Self> {
        let mut javac = Command::new("javac");
        javac.args(["-proc:none", "-cp", &self.classpath, "-d"]).arg(classes);
        for entry in std::fs::read_dir(sources)? {
            javac
                .args(Some(entry?.path()).filter(|path| path.extension() == Some("java".as_ref())));
        }
        process::run(&mut javac, "")?;
        Ok(Self { classpath: format!("{}:{}", self.classpath, classes.display()) })
    }

    pub(crate) fn program(&self, class: &str) -> Command {
        let mut command = Command::new("java");
        // The JVM is short-lived, so use only C1, a small heap and the cheapest collector.
        command.args(["-XX:TieredStopAtLevel=1", "-Xmx256m", "-XX:+UseSerialGC"]);
        command.args(["-cp", &self.classpath, class]);
        command
    }

    fn command(&self, class: &str, broker: SocketAddr, topic: &str) -> Command {
        let mut command = self.program(class);
        command.args(["--bootstrap-server", &broker.to_string(), "--topic", topic]);
        command
    }
}

impl Client for Java {
    fn name(&self) -> &'static str {
        "java"
    }

    fn produce(
        &self,
        broker: SocketAddr,
        topic: &str,
        codec: &str,
        records: &[Record],
    ) -> Result<()> {
        let mut command = self.command("org.apache.kafka.tools.ConsoleProducer", broker, topic);
        command.args(["--compression-codec", codec, "--reader-property", "parse.key=true"]);
        // The tool logs send failures but still exits successfully.
        let finished = process::try_run(&mut command, &to_lines(records))?;
        let output = finished.stdout + &finished.stderr;
        anyhow::ensure!(
            finished.status.success() && !output.contains("ERROR"),
            "the console producer failed ({}):\n{output}",
            finished.status
        );
        Ok(())
    }

    fn consume(
        &self,
        broker: SocketAddr,
        topic: &str,
        group: &str,
        count: usize,
    ) -> Result<Vec<Record>> {
        let class = "org.apache.kafka.tools.consumer.ConsoleConsumer";
        let mut command = self.command(class, broker, topic);
        command.args(["--group", group, "--from-beginning", "--max-messages", &count.to_string()]);
        command.args(["--timeout-ms", "60000", "--formatter-property", "print.key=true"]);
        process::run(&mut command, "").map(|text| from_lines(&text))
    }
}

pub(crate) struct Tools {
    classpath: String,
    broker: SocketAddr,
}

impl Tools {
    pub(crate) fn from_environment(broker: SocketAddr) -> Result<Self> {
        Ok(Self { classpath: Java::from_environment()?.classpath, broker })
    }

    /// Runs a tool from `org.apache.kafka.tools` and returns its output.
    pub(crate) fn run(&self, class: &str, args: &[&str]) -> Result<String> {
        process::run(&mut self.command(class, args), "")
    }

    /// Runs a tool that asks a controller instead of a broker.
    pub(crate) fn run_on_controller(&self, class: &str, at: &str, args: &[&str]) -> Result<String> {
        let command = self.java(class);
        process::run(&mut with(command, &["--bootstrap-controller", at], args), "")
    }

    /// Like [`Tools::run`], but ignores the exit status and returns all output.
    pub(crate) fn try_run(&self, class: &str, args: &[&str]) -> Result<String> {
        let finished = process::try_run(&mut self.command(class, args), "")?;
        Ok(finished.stdout + &finished.stderr)
    }

    fn java(&self, class: &str) -> Command {
        let mut command = Command::new("java");
        command.args(["-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", &self.classpath]);
        command.arg(format!("org.apache.kafka.tools.{class}"));
        command
    }

    fn command(&self, class: &str, args: &[&str]) -> Command {
        let command = self.java(class);
        let broker = self.broker.to_string();
        // These tools need the address before the subcommand.
        if ["MetadataQuorumCommand", "FeatureCommand", "TransactionsCommand"].contains(&class) {
            return with(command, &["--bootstrap-server", &broker], args);
        }
        with(command, args, &["--bootstrap-server", &broker])
    }
}

fn with(mut command: Command, first: &[&str], then: &[&str]) -> Command {
    command.args(first).args(then);
    command
}
