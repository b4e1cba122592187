//! Broker processes under test: one, or a cluster of several on this host.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

pub(crate) trait Subject {
    fn name(&self) -> &'static str;
    /// Starts fresh brokers with their data in `folder`; returns once the processes exist.
    fn start(&self, folder: &Path, plan: &Plan) -> Result<Cluster>;
}

/// The brokers to start, with ids from 1.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    pub(crate) nodes: usize,
    /// Broker settings that both subjects get.
    pub(crate) settings: Vec<(&'static str, String)>,
    /// Additional listeners of a single broker.
    pub(crate) listeners: Vec<Listener>,
}

/// A listener named after its security protocol.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Listener {
    pub(crate) protocol: &'static str,
    pub(crate) port: u16,
}

impl Plan {
    pub(crate) fn single() -> Self {
        Self { nodes: 1, settings: Vec::new(), listeners: Vec::new() }
    }

    /// Three brokers, each of them a voter of the quorum.
    pub(crate) fn three() -> Self {
        Self { nodes: 3, settings: vec![("min.insync.replicas", "2".to_owned())], ..Self::single() }
    }

    pub(crate) fn replicas(&self) -> usize {
        self.nodes
    }

    /// Formats the client listeners for the `listeners` config, with plaintext on `port`.
    pub(crate) fn listeners_with(&self, port: u16) -> String {
        let url = |of: &Listener| format!("{}://127.0.0.1:{}", of.protocol, of.port);
        let plain = Listener { protocol: "PLAINTEXT", port };
        [plain].iter().chain(&self.listeners).map(url).collect::<Vec<_>>().join(",")
    }

    pub(crate) fn properties(&self) -> String {
        let line = |(key, value): &(&str, String)| format!("{key}={value}\n");
        self.settings.iter().map(line).collect()
    }
}

/// A broker process.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) id: i32,
    /// `host:port` of its Kafka listener.
    pub(crate) address: String,
    command: Command,
    child: Child,
}

/// Grace period between SIGTERM and SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

impl Server {
    pub(crate) fn spawn(id: i32, mut command: Command, port: u16) -> Result<Self> {
        let child = command.spawn().with_context(|| format!("failed to start {command:?}"))?;
        Ok(Self { id, address: format!("127.0.0.1:{port}"), command, child })
    }

    /// Restarts the process with its existing data.
    fn respawn(&mut self) -> Result<()> {
        self.child = self.command.spawn().context("failed to start a broker again")?;
        Ok(())
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn has_ended(&mut self) -> Result<bool> {
        Ok(self.child.try_wait()?.is_some())
    }

    fn ask_to_end(&mut self) -> Result<()> {
        if self.has_ended()? {
            return Ok(());
        }
        if let Some(pid) = rustix::process::Pid::from_raw(self.child.id() as i32) {
            rustix::process::kill_process(pid, rustix::process::Signal::TERM)?;
        }
        Ok(())
    }

    pub(crate) fn wait_for_end(&mut self) -> Result<()> {
        let asked = Instant::now();
        while self.child.try_wait()?.is_none() {
            if asked.elapsed() > STOP_TIMEOUT {
                return self.kill();
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(&mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // A failed row must not leave a broker behind.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Reads a size such as `VmRSS` from `/proc/PID/status`, in bytes.
pub(crate) fn memory_of(process: u32, name: &str) -> Result<u64> {
    let path = format!("/proc/{process}/status");
    let status =
        std::fs::read_to_string(&path).with_context(|| format!("failed to read {path}"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let line = line.with_context(|| format!("no {name} in {path}"))?;
    let kib: u64 = line.split_whitespace().next().context("no figure")?.parse()?;
    Ok(kib * 1024)
}

/// Resets `VmHWM`.
pub(crate) fn reset_peak(process: u32) -> Result<()> {
    // Documented in proc(5): 5 resets the peak.
    Ok(std::fs::write(format!("/proc/{process}/clear_refs"), "5")?)
}

/// Includes user and system time.
pub(crate) fn cpu_seconds_of(process: u32) -> Result<f64> {
    let path = format!("/proc/{process}/stat");
    let stat = std::fs::read_to_string(&path).with_context(|| format!("failed to read {path}"))?;
    cpu_seconds_in(&stat)
}

pub(crate) fn cpu_seconds_in(stat: &str) -> Result<f64> {
    // The command name may contain spaces, so parse after its closing parenthesis.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or("").split_whitespace().collect();
    let ticks = |index: usize| -> Result<f64> {
        Ok(fields.get(index).context("a short /proc stat line")?.parse::<f64>()?)
    };
    let per_second = rustix::param::clock_ticks_per_second() as f64;
    Ok((ticks(11)? + ticks(12)?) / per_second)
}

#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) servers: Vec<Server>,
    /// Addresses of all brokers.
    pub(crate) bootstrap: String,
    /// When the first process was started.
    pub(crate) started: Instant,
}

impl Cluster {
    pub(crate) fn new(servers: Vec<Server>, started: Instant) -> Self {
        let addresses: Vec<_> = servers.iter().map(|server| server.address.as_str()).collect();
        Self { bootstrap: addresses.join(","), servers, started }
    }

    pub(crate) fn cpu_seconds(&self) -> Result<f64> {
        self.servers.iter().map(|server| cpu_seconds_of(server.child.id())).sum()
    }

    pub(crate) fn rss_bytes(&self) -> Result<u64> {
        self.servers.iter().map(|server| memory_of(server.pid(), "VmRSS")).sum()
    }

    /// Resets [`Cluster::peak_bytes`] and returns the current resident memory.
    pub(crate) fn begin_peak(&self) -> Result<u64> {
        self.servers.iter().try_for_each(|server| reset_peak(server.pid()))?;
        self.rss_bytes()
    }

    /// Returns the peak resident memory since [`Cluster::begin_peak`].
    pub(crate) fn peak_bytes(&self) -> Result<u64> {
        self.servers.iter().map(|server| memory_of(server.pid(), "VmHWM")).sum()
    }

    /// Fails if a process exited unexpectedly.
    pub(crate) fn check_alive(&mut self) -> Result<()> {
        for server in &mut self.servers {
            if let Some(status) = server.child.try_wait()? {
                bail!("broker {} exited unexpectedly: {status}", server.id);
            }
        }
        Ok(())
    }

    /// Terminates the processes, killing those that do not exit.
    pub(crate) fn stop(&mut self) -> Result<()> {
        // Signal all brokers together: the last two cannot transfer leadership and would each wait
        // for it.
        self.servers.iter_mut().try_for_each(Server::ask_to_end)?;
        self.servers.iter_mut().try_for_each(Server::wait_for_end)
    }

    /// Restarts all brokers with their existing data.
    pub(crate) fn restart(&mut self) -> Result<()> {
        self.stop()?;
        self.started = Instant::now();
        self.servers.iter_mut().try_for_each(Server::respawn)
    }
}

/// Returns distinct ports that were free at the time of the call.
pub(crate) fn free_ports(count: usize) -> Result<Vec<u16>> {
    let held: std::io::Result<Vec<_>> =
        (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect();
    let held = held.context("no free port")?;
    let ports: std::io::Result<Vec<_>> =
        held.iter().map(|listener| listener.local_addr().map(|addr| addr.port())).collect();
    let ports = ports?;
    ensure!(ports.len() == count, "too few free ports");
    Ok(ports)
}
