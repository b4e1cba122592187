//! A cluster of one process, Apache Kafka or ours, that can also be reached through a link.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use e2e::link::Link;
use e2e::vltava::{self, Server, free_ports};
use e2e::{install, process};
use tempfile::TempDir;

pub(super) struct Node {
    pub(super) address: String,
    pub(super) link: Link,
    dir: TempDir,
}

impl Node {
    pub(super) fn new(data: &Path) -> Result<Node> {
        let first = free_ports(3)?;
        let [direct, linked, controller] =
            [0, 1, 2].map(|item| SocketAddr::from(([127, 0, 0, 1], first + item)));
        let node =
            Node { address: direct.to_string(), link: Link::to(linked)?, dir: TempDir::new()? };
        let properties = format!(
            "process.roles=broker,controller
node.id=1
log.dirs={}
listeners=DIRECT://{direct},LINKED://{linked},CONTROLLER://{controller}
advertised.listeners=DIRECT://{direct},LINKED://{}
listener.security.protocol.map=DIRECT:PLAINTEXT,LINKED:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=DIRECT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@{controller}
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=2097152
",
            data.join("data").display(),
            node.link.address(),
        );
        std::fs::write(node.file(), properties)?;
        Ok(node)
    }

    fn file(&self) -> PathBuf {
        self.dir.path().join("server.properties")
    }

    pub(super) fn start_vltava(&self) -> Result<Server> {
        let mut command = vltava::command(["broker", "--admin-listen", "127.0.0.1:0", "--config"])?;
        command.arg(self.file());
        Server::start(command, &self.dir.path().join("broker.log"))?
            .wait_for_log("the broker serves")?
            .listens_on(self.address.parse()?)
    }

    pub(super) fn start_kafka(&self) -> Result<Server> {
        let jars = std::env::var("KAFKA_CLASSPATH").context("run `cargo xtask connectors`")?;
        let format = ["kafka.tools.StorageTool", "format", "-t", "bWlycm9yLXRlc3QtaWQtMQ", "-c"];
        process::run(install::java(&jars).args(format).arg(self.file()), "")?;
        let mut command = install::java(&jars);
        command.args(["-Dlog4j2.level=INFO", "kafka.Kafka"]).arg(self.file());
        Server::start(command, &self.dir.path().join("broker.log"))?
            .wait_for_log("Kafka Server started")
    }
}
