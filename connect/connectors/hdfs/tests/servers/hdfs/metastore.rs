//! Hive's metastore.

use std::net::SocketAddr;
use std::sync::LazyLock;

use anyhow::Result;
use e2e::install;
use e2e::vltava::{Server, free_ports};
use tempfile::TempDir;

use super::server::{local, run_command};

const SOURCE: &str = concat!(include_str!("Metastore.java"), include_str!("Commands.java"));
const ARTIFACTS: [&str; 5] = [
    "org.apache.hive:hive-standalone-metastore:3.1.3",
    "org.apache.hadoop:hadoop-common:3.3.6",
    "org.apache.hadoop:hadoop-hdfs:3.3.6",
    "org.apache.hadoop:hadoop-hdfs-client:3.3.6",
    "org.apache.hadoop:hadoop-mapreduce-client-core:3.3.6",
];

pub(super) static METASTORE: LazyLock<Metastore> = LazyLock::new(|| Metastore::start().unwrap());

pub(super) struct Metastore {
    _server: Server,
    _dir: TempDir,
    pub(super) address: SocketAddr,
}

impl Metastore {
    fn start() -> Result<Metastore> {
        let dir = TempDir::new()?;
        let port = free_ports(2)?;
        let mut java = install::java_17_program("Metastore", SOURCE, &ARTIFACTS)?;
        java.arg("Metastore").arg(dir.path()).args([port, port + 1].map(|port| port.to_string()));
        let server = Server::start(java, &dir.path().join("log"))?.listens_on(local(port + 1))?;
        Ok(Metastore { _server: server, _dir: dir, address: local(port) })
    }

    pub(super) fn run_command(&self, command: &str) -> Result<String> {
        run_command(local(self.address.port() + 1), command)
    }
}
