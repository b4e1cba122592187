//! Broker clusters on this host.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::{Environment, Process, Wire, free_port};

/// An arbitrary valid cluster id.
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Broker {
    /// As shipped, which flushes before acknowledging.
    Vltava,
    /// With Kafka's guarantee, which acknowledges from the page cache.
    VltavaFlushOff,
    /// The binary of `--baseline`, with its default settings.
    VltavaBaseline,
    Kafka,
    /// The minimal server in `bin/floor`.
    Floor,
}

/// The size and settings of a cluster. Every node is both a broker and a controller.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    nodes: usize,
    properties: String,
    has_tls: bool,
    cluster_id: &'static str,
}

impl Plan {
    pub(crate) fn new(nodes: usize) -> Self {
        let majority = nodes / 2 + 1;
        Self { nodes, properties: String::new(), has_tls: false, cluster_id: CLUSTER_ID }
            .set("default.replication.factor", nodes)
            .set("offsets.topic.replication.factor", nodes)
            .set("min.insync.replicas", majority)
            .set("transaction.state.log.replication.factor", nodes)
            .set("transaction.state.log.min.isr", majority)
    }

    pub(crate) fn set(mut self, key: &str, value: impl std::fmt::Display) -> Self {
        self.properties += &format!("{key}={value}\n");
        self
    }

    pub(crate) fn cluster_id(self, cluster_id: &'static str) -> Self {
        Self { cluster_id, ..self }
    }

    /// Adds a TLS listener with the key and certificate in a PEM file.
    pub(crate) fn tls(self, key_store: &Path) -> Self {
        Self { has_tls: true, ..self }
            .set("ssl.keystore.type", "PEM")
            .set("ssl.keystore.location", key_store.display())
    }
}

/// The addresses and files of a broker.
#[derive(Debug)]
pub(crate) struct Node {
    id: i32,
    pub(crate) address: String,
    pub(crate) tls_address: String,
    controller_address: String,
    pub(crate) directory: PathBuf,
}

impl Node {
    fn new(environment: &Environment, id: i32) -> Result<Self> {
        let address = || free_port().map(|port| format!("127.0.0.1:{port}"));
        Ok(Self {
            id,
            address: address()?,
            tls_address: address()?,
            controller_address: address()?,
            directory: environment.directory("broker")?,
        })
    }

    fn listeners(&self, plan: &Plan) -> String {
        let tls = plan.has_tls.then(|| format!(",SSL://{}", self.tls_address));
        format!("PLAINTEXT://{}{}", self.address, tls.unwrap_or_default())
    }

    fn write_config(&self, plan: Plan) -> Result<PathBuf> {
        let path = self.directory.join("server.properties");
        std::fs::write(&path, plan.properties)?;
        Ok(path)
    }

    fn vltava(&self, mut command: Command, plan: &Plan, nodes: &[Self]) -> Result<Command> {
        let mut config = plan.clone().set("listeners", self.listeners(plan));
        if nodes.len() > 1 {
            config = config.set("controller.quorum.voters", voters(nodes, |node| &node.address));
        }
        command.args([
            "broker",
            "--node-id",
            &self.id.to_string(),
            "--cluster-id",
            plan.cluster_id,
        ]);
        command.args(["--listen", &self.address, "--data-dir"]).arg(self.directory.join("data"));
        command.arg("--config").arg(self.write_config(config)?);
        Ok(command)
    }

    /// Formats the storage and returns the equivalent of `kafka-server-start.sh`.
    fn kafka(&self, environment: &Environment, plan: &Plan, nodes: &[Self]) -> Result<Command> {
        let listeners = self.listeners(plan);
        let config = plan
            .clone()
            .set("process.roles", "broker,controller")
            .set("node.id", self.id)
            .set("controller.quorum.voters", voters(nodes, |node| &node.controller_address))
            .set("controller.listener.names", "CONTROLLER")
            .set("listeners", format!("{listeners},CONTROLLER://{}", self.controller_address))
            .set("advertised.listeners", listeners)
            .set(
                "listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            )
            .set("log.dirs", self.directory.join("data").display());
        let config = self.write_config(config)?;
        let mut format = environment.java(&[])?;
        format.args(["-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format"]);
        format.args(["-t", plan.cluster_id, "-c"]).arg(&config);
        let output = format.output().context("failed to run java; install a JDK")?;
        ensure!(output.status.success(), "failed to format Kafka's storage: {output:?}");
        let mut command = environment.java(&[])?;
        command.args(["-Xms1G", "-Xmx1G", "kafka.Kafka"]).arg(config);
        Ok(command)
    }

    fn floor(&self, environment: &Environment) -> Result<Command> {
        let mut command = environment.program("floor")?;
        command.args(["--listen", &self.address, "--data-dir"]).arg(self.directory.join("data"));
        Ok(command)
    }
}

fn voters(nodes: &[Node], address: fn(&Node) -> &String) -> String {
    nodes.iter().map(|node| format!("{}@{}", node.id, address(node))).collect::<Vec<_>>().join(",")
}

/// Running brokers, which are killed when dropped.
#[derive(Debug)]
pub(crate) struct Cluster {
    /// The plaintext address of the first broker.
    pub(crate) bootstrap: String,
    pub(crate) nodes: Vec<Node>,
    pub(crate) processes: Vec<Process>,
    /// The time of the first spawn, after any storage was formatted.
    pub(crate) started: Instant,
}

impl Cluster {
    /// Starts an empty cluster and waits until every broker has joined it.
    pub(crate) fn start(environment: &Environment, broker: Broker, plan: &Plan) -> Result<Self> {
        let nodes = (1..).take(plan.nodes).map(|id| Node::new(environment, id));
        let nodes = nodes.collect::<Result<Vec<_>>>()?;
        let commands = nodes.iter().map(|node| match broker {
            Broker::Vltava => node.vltava(environment.vltava()?, plan, &nodes),
            Broker::VltavaFlushOff => {
                let plan = plan.clone().set("log.flush.before.ack", false);
                node.vltava(environment.vltava()?, &plan, &nodes)
            }
            Broker::VltavaBaseline => node.vltava(environment.baseline()?, plan, &nodes),
            Broker::Kafka => node.kafka(environment, plan, &nodes),
            Broker::Floor => node.floor(environment),
        });
        let commands = commands.collect::<Result<Vec<_>>>()?;
        let started = Instant::now();
        let mut processes = Vec::new();
        for (node, mut command) in nodes.iter().zip(commands) {
            processes.push(Process::spawn(&mut command, &node.directory.join("output"))?);
        }
        for (node, process) in nodes.iter().zip(&processes) {
            process.until("the brokers to start", || {
                let joined = Wire::connect(&node.address)?.brokers()?;
                ensure!(joined == nodes.len(), "only {joined} have joined");
                Ok(())
            })?;
        }
        Ok(Self { bootstrap: nodes[0].address.clone(), nodes, processes, started })
    }

    pub(crate) fn pids(&self) -> impl Iterator<Item = u32> {
        self.processes.iter().map(Process::pid)
    }
}
