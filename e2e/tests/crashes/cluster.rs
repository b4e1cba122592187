//! Three brokers, each in its own process.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::process;
use e2e::vltava::{self, Server};
use tempfile::TempDir;

pub(crate) const BROKERS: u16 = 3;
pub(crate) const DEADLINE: Duration = Duration::from_secs(120);
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const SETTINGS: [&str; 8] = [
    "group.initial.rebalance.delay.ms=0",
    "broker.session.timeout.ms=6000",
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "offsets.topic.num.partitions=3",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.num.partitions=3",
    "transaction.state.log.replication.factor=3",
];

pub(crate) struct Cluster {
    pub(crate) dir: TempDir,
    pub(crate) id: &'static str,
    /// The brokers' ports for clients begin here, and those for metrics follow.
    port: u16,
    /// Additions to [`SETTINGS`].
    settings: Vec<String>,
}

impl Cluster {
    pub(crate) fn new(settings: Vec<String>) -> Result<Self> {
        let port = vltava::free_ports(2 * BROKERS)?;
        Ok(Self { dir: tempfile::tempdir()?, id: CLUSTER_ID, port, settings })
    }

    fn address(&self, index: u16) -> String {
        format!("127.0.0.1:{}", self.port + index)
    }

    pub(crate) fn bootstrap(&self) -> String {
        (0..BROKERS).map(|id| self.address(id)).collect::<Vec<_>>().join(",")
    }

    pub(crate) fn brokers(&self) -> Result<Vec<Server>> {
        (0..BROKERS).map(|id| self.broker(id)).collect()
    }

    pub(crate) fn broker(&self, id: u16) -> Result<Server> {
        let voters: Vec<_> = (0..BROKERS).map(|id| format!("{id}@{}", self.address(id))).collect();
        let mut command = vltava::command(["broker", "--cluster-id", self.id])?;
        command.args(["--node-id", &id.to_string(), "--admin-listen", &self.address(BROKERS + id)]);
        command.args(["--listen", &self.address(id), "--advertise", &self.address(id)]);
        command.arg("--data-dir").arg(self.dir.path().join(format!("broker-{id}")));
        command.args(["--set", &format!("controller.quorum.voters={}", voters.join(","))]);
        command.args(SETTINGS.iter().flat_map(|setting| ["--set", setting]));
        command.args(self.settings.iter().flat_map(|setting| ["--set", setting]));
        Server::start(command, &self.dir.path().join(format!("broker-{id}.log")))
    }

    pub(crate) fn run(&self, arguments: &[&str], input: &str) -> Result<String> {
        vltava::run(&[arguments, &["--bootstrap", &self.bootstrap()]].concat(), input)
    }

    /// Reads a whole topic with kcat, whose `options` select the format.
    pub(crate) fn read_committed(&self, topic: &str, options: &[&str]) -> Result<String> {
        let mut kcat = Command::new("kcat");
        kcat.args(["-b", &self.bootstrap(), "-C", "-t", topic, "-e", "-q"]);
        process::run(kcat.args(["-X", "isolation.level=read_committed"]).args(options), "")
    }
}
