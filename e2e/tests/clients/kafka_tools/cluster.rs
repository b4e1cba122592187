//! A controller and two brokers, with a directory for the tools' files.

use std::process::Command;

use anyhow::{Result, ensure};
use e2e::vltava::{self, Server};
use e2e::{process, wait};
use tempfile::TempDir;

use super::DEADLINE;

const SETTINGS: &str = "\
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
controller.quorum.voters=9@$CONTROLLER
";

pub(super) struct Cluster {
    processes: Vec<Server>,
    variables: Vec<(&'static str, String)>,
    dir: TempDir,
}

impl Cluster {
    pub(super) fn start() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut variables = vec![("$DIR", dir.path().display().to_string())];
        for name in ["$CONTROLLER", "$BROKER", "$SECOND"] {
            variables.push((name, vltava::free_address()?.to_string()));
        }
        let mut cluster = Self { processes: Vec::new(), variables, dir };
        let bin = cluster.expand("$DIR/bin");
        vltava::run(&["links", &bin], "")?;
        cluster.write("server.properties", SETTINGS)?;
        for (id, role, address) in
            [(9, "controller", "$CONTROLLER"), (0, "broker", "$BROKER"), (1, "broker", "$SECOND")]
        {
            cluster.add_node(id, role, address)?;
        }
        cluster.wait_for("kafka-configs $B --describe --entity-type brokers", |out| {
            out.contains("broker 0") && out.contains("broker 1")
        })?;
        cluster.settle()?;
        Ok(cluster)
    }

    pub(super) fn add_node(&mut self, id: i32, role: &str, address: &str) -> Result<()> {
        let line = format!(
            "broker --cluster-id tools --node-id {id} --listen {address} \
             --config $DIR/server.properties --set process.roles={role} \
             --set log.dirs=$DIR/{id}a,$DIR/{id}b"
        );
        self.spawn(vltava::command(self.words(&line))?)
    }

    pub(super) fn spawn(&mut self, command: Command) -> Result<()> {
        let log = self.dir.path().join(format!("{}.log", self.processes.len()));
        self.processes.push(Server::start(command, &log)?);
        Ok(())
    }

    pub(super) fn write(&self, name: &str, content: &str) -> Result<()> {
        Ok(std::fs::write(self.dir.path().join(name), self.expand(content))?)
    }

    /// Returns the command that runs `line` with Vltava's tool, through its link.
    pub(super) fn command(&self, line: &str) -> Command {
        let words = self.words(line);
        let mut command = Command::new(self.dir.path().join(format!("bin/{}.sh", words[0])));
        command.args(&words[1..]);
        command
    }

    pub(super) fn wait_for(&self, line: &str, is_ready: impl Fn(&str) -> bool) -> Result<()> {
        wait::until(line, DEADLINE, || {
            let output = process::run(&mut self.command(line), "")?;
            ensure!(is_ready(&output), "{output}");
            Ok(())
        })
    }

    /// Waits until both brokers have the latest metadata.
    pub(super) fn settle(&self) -> Result<()> {
        self.wait_for("kafka-metadata-quorum $B describe --replication", |table| {
            table.lines().skip(1).all(|row| row.split_whitespace().nth(3) == Some("0"))
        })
    }

    /// Splits a line at spaces outside single quotes, and expands its variables.
    pub(super) fn words(&self, line: &str) -> Vec<String> {
        let line = line.replace("$B ", "--bootstrap-server $BROKER ");
        let mut is_quoted = false;
        let words = line.split(|c| {
            is_quoted ^= c == '\'';
            c == ' ' && !is_quoted
        });
        words
            .filter(|word| !word.is_empty())
            .map(|word| self.expand(&word.replace('\'', "")))
            .collect()
    }

    pub(super) fn expand(&self, text: &str) -> String {
        let text = text.replace("\\n", "\n").replace("\\t", "\t");
        self.variables.iter().fold(text, |text, (name, value)| text.replace(name, value))
    }

    /// Replaces this cluster's addresses and directory with their variables.
    pub(super) fn anonymize(&self, text: &str) -> String {
        self.variables.iter().fold(text.to_owned(), |text, (name, value)| text.replace(value, name))
    }
}
