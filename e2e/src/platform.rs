//! A broker, a schema registry and a Connect worker as processes, each of which can be killed and
//! started again at its address.

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use tempfile::TempDir;

use crate::vltava::{self, Server, free_ports};
use crate::{process, wait};

pub const DEADLINE: Duration = Duration::from_secs(180);

#[derive(Debug, Clone, Copy)]
pub enum Part {
    Broker,
    Registry,
    Worker,
}

#[derive(Debug)]
pub struct Platform {
    /// In the order of [`Part`].
    servers: Vec<Server>,
    dir: TempDir,
    first_port: u16,
}

impl Platform {
    pub fn start() -> Result<Self> {
        let mut platform =
            Self { servers: Vec::new(), dir: TempDir::new()?, first_port: free_ports(3)? };
        for part in [Part::Broker, Part::Registry, Part::Worker] {
            platform.servers.push(platform.start_part(part)?);
        }
        Ok(platform)
    }

    pub fn address(&self, part: Part) -> SocketAddr {
        ([127, 0, 0, 1], self.first_port + part as u16).into()
    }

    fn start_part(&self, part: Part) -> Result<Server> {
        let address = self.address(part);
        let options = match part {
            Part::Broker => return vltava::broker_at(self.dir.path(), address),
            Part::Registry => format!("registry --listen {address}"),
            // After a kill, a sink waits for its predecessor's session to expire.
            Part::Worker => format!(
                "connect --rest-listen {address} --set consumer.session.timeout.ms=6000 --set offset.flush.interval.ms=500 \
                 --set exactly.once.source.support=enabled"
            ),
        };
        let mut command = vltava::command(options.split(' '))?;
        command.args(["--bootstrap", &self.address(Part::Broker).to_string()]);
        Server::start(command, &self.dir.path().join(format!("{part:?}.log")))?.listens_on(address)
    }

    /// Kills a process, runs `action`, and restarts the process.
    pub fn without(&mut self, part: Part, action: impl Fn(&Self) -> Result<()>) -> Result<()> {
        self.servers.remove(part as usize).kill()?;
        action(self)?;
        self.servers.insert(part as usize, self.start_part(part)?);
        Ok(())
    }

    pub fn get(&self, part: Part, path: &str) -> Result<Value> {
        get(self.address(part), path)
    }

    pub fn put_connector(&self, name: &str, config: &Value) -> Result<()> {
        let mut curl = curl(self.address(Part::Worker), &format!("/connectors/{name}/config"));
        curl.args(["-X", "PUT", "-H", "Content-Type: application/json", "--data-binary", "@-"]);
        wait::until(name, DEADLINE, || process::run(&mut curl, &config.to_string())).map(drop)
    }

    /// Runs a command of `vltava` against the broker, such as `["produce", "orders"]`, and returns
    /// its output.
    pub fn vltava(&self, arguments: &[&str], input: &str) -> Result<String> {
        let mut command = vltava::command(arguments)?;
        process::run(command.args(["--bootstrap", &self.address(Part::Broker).to_string()]), input)
    }

    /// Returns the process's peak memory in MiB.
    pub fn peak_memory(&self, part: Part) -> Result<u64> {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.servers[part as usize].pid()))?;
        let line =
            status.lines().find_map(|line| line.strip_prefix("VmHWM:")).context("no VmHWM")?;
        Ok(line.trim_end_matches("kB").trim().parse::<u64>()? / 1024)
    }

    pub fn log(&self, part: Part) -> String {
        self.servers[part as usize].log()
    }
}

pub fn get(address: SocketAddr, path: &str) -> Result<Value> {
    Ok(serde_json::from_str(&process::run(&mut curl(address, path), "")?)?)
}

fn curl(address: SocketAddr, path: &str) -> Command {
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--fail-with-body", "--noproxy", "*"]);
    curl.arg(format!("http://{address}{path}"));
    curl
}
