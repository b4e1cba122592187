//! `vltava broker` as a subject. To match Kafka, it acknowledges before flushing
//! (`log.flush.before.ack=false`). Use `--row` and a custom config to measure its default, which
//! flushes first.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use crate::server::{Cluster, Plan, Server, Subject, free_ports};

/// A cluster to which brokers are added incrementally.
#[derive(Debug)]
pub(crate) struct Growing<'a> {
    vltava: &'a Vltava,
    folder: &'a Path,
    properties: String,
    /// Kafka and admin ports of each broker.
    ports: Vec<(u16, u16)>,
}

impl<'a> Growing<'a> {
    /// Prepares a cluster in `folder`. The plan's brokers are the initial members and voters.
    pub(crate) fn new(
        vltava: &'a Vltava,
        folder: &'a Path,
        plan: &Plan,
        brokers: usize,
    ) -> Result<Self> {
        let ports = free_ports(2 * brokers)?;
        let (ports, admin) = ports.split_at(brokers);
        let properties = Vltava::properties(plan, &ports[..plan.nodes]);
        let ports = ports.iter().copied().zip(admin.iter().copied()).collect();
        Ok(Self { vltava, folder, properties, ports })
    }

    /// Starts the brokers of these ids, which begin at 1.
    pub(crate) fn start(&self, ids: std::ops::RangeInclusive<usize>) -> Result<Vec<Server>> {
        ids.map(|id| {
            let (port, admin) = *self.ports.get(id - 1).context("no port for that broker")?;
            self.vltava.spawn(id as i32, port, Some(admin), (self.folder, &self.properties))
        })
        .collect()
    }

    /// Returns the admin addresses of all brokers, started or not.
    pub(crate) fn admin_addresses(&self) -> Vec<String> {
        self.ports.iter().map(|(_, admin)| format!("127.0.0.1:{admin}")).collect()
    }
}

#[derive(Debug)]
pub(crate) struct Vltava {
    binary: PathBuf,
}

/// An arbitrary id shared by all brokers.
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

impl Vltava {
    pub(crate) fn new(binary: &Path) -> Result<Self> {
        ensure!(
            binary.is_file(),
            "{} is missing: `cargo build --release -p vltava`",
            binary.display()
        );
        Ok(Self { binary: std::path::absolute(binary)? })
    }

    pub(crate) fn connect_standalone(&self) -> Command {
        let mut command = Command::new(&self.binary);
        command.arg("connect-standalone");
        command
    }

    pub(crate) fn registry(&self, bootstrap: &str, address: &str) -> Command {
        self.service("registry", bootstrap, address)
    }

    pub(crate) fn rest(&self, bootstrap: &str, address: &str) -> Command {
        self.service("rest", bootstrap, address)
    }

    fn service(&self, name: &str, bootstrap: &str, address: &str) -> Command {
        let mut command = Command::new(&self.binary);
        command.args([name, "--bootstrap", bootstrap, "--listen", address]);
        command
    }

    /// Returns the cluster settings needed in addition to `plan`.
    fn properties(plan: &Plan, ports: &[u16]) -> String {
        let mut text = format!("log.flush.before.ack=false\n{}", plan.properties());
        if !plan.listeners.is_empty() {
            text.push_str(&format!("listeners={}\n", plan.listeners_with(ports[0])));
        }
        if plan.nodes > 1 {
            let voters = (1..).zip(ports).map(|(id, port)| format!("{id}@127.0.0.1:{port}"));
            let voters = voters.collect::<Vec<_>>().join(",");
            let replicas = plan.replicas();
            text.push_str(&format!(
                "controller.quorum.voters={voters}\ndefault.replication.factor={replicas}\n\
                 offsets.topic.replication.factor={replicas}\n"
            ));
        }
        text
    }

    /// Starts a broker with a dedicated data and log directory.
    fn spawn(
        &self,
        id: i32,
        port: u16,
        admin: Option<u16>,
        (folder, properties): (&Path, &str),
    ) -> Result<Server> {
        let folder = folder.join(id.to_string());
        std::fs::create_dir_all(&folder)?;
        let config = folder.join("broker.properties");
        std::fs::write(&config, properties)?;
        let log = std::fs::File::create(folder.join("vltava.out"))?;
        let mut command = Command::new(&self.binary);
        command
            .args(["broker", "--node-id", &id.to_string(), "--cluster-id", CLUSTER_ID])
            .args(["--listen", &format!("127.0.0.1:{port}"), "--data-dir"])
            .arg(folder.join("data"))
            .arg("--config")
            .arg(&config)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        if let Some(admin) = admin {
            command.args(["--admin-listen", &format!("127.0.0.1:{admin}")]);
        }
        Server::spawn(id, command, port)
    }
}

impl Subject for Vltava {
    fn name(&self) -> &'static str {
        "Vltava"
    }

    fn start(&self, folder: &Path, plan: &Plan) -> Result<Cluster> {
        let ports = free_ports(plan.nodes)?;
        let properties = Self::properties(plan, &ports);
        let started = Instant::now();
        let mut servers = Vec::new();
        for (id, port) in (1..).zip(&ports) {
            servers.push(self.spawn(id, *port, None, (folder, &properties))?);
        }
        Ok(Cluster::new(servers, started))
    }
}
