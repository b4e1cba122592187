//! Three brokers in one process, as `vltava up --brokers 3` starts them.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Result;
use e2e::vltava::{self, Server};
use tempfile::TempDir;

pub(crate) struct ThreeBrokers {
    pub(crate) server: Server,
    /// The first broker's address.
    pub(crate) address: SocketAddr,
    /// The second broker's metrics address.
    pub(crate) metrics: SocketAddr,
    pub(crate) dir: TempDir,
}

impl ThreeBrokers {
    pub(crate) fn start() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        // Three for clients, and three for metrics.
        let port = vltava::free_ports(6)?;
        let mut command = vltava::command(["up", "--brokers", "3"])?;
        command.arg("--data-dir").arg(dir.path().join("data"));
        command.args(["--kafka-port", &port.to_string(), "--connect-port", "0"]);
        let admin_port = port + 3;
        command.args(["--admin-port", &admin_port.to_string()]);
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let metrics = SocketAddr::from((Ipv4Addr::LOCALHOST, admin_port + 1));
        let server = Server::start(command, &dir.path().join("up.log"))?;
        // This line is printed once all brokers are serving.
        let server = server.listens_on(address)?.wait_for_log("data in ")?;
        Ok(Self { server, address, metrics, dir })
    }
}
