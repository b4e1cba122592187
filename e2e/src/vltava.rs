//! The binary under test: `$VLTAVA`, which `cargo xtask test` sets.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use crate::{process, wait};

const START_DEADLINE: Duration = Duration::from_secs(60);
const STOP_DEADLINE: Duration = Duration::from_secs(60);

/// Builds a `vltava` command.
pub fn command<S: AsRef<std::ffi::OsStr>>(
    arguments: impl IntoIterator<Item = S>,
) -> Result<Command> {
    let program = std::env::var_os("VLTAVA")
        .context("VLTAVA does not name the binary to test: run `cargo xtask test`")?;
    let mut command = Command::new(program);
    command.args(arguments);
    Ok(command)
}

/// Runs `vltava` and returns its output. Fails on a nonzero exit.
pub fn run(arguments: &[&str], input: &str) -> Result<String> {
    process::run(&mut command(arguments)?, input)
}

/// Returns the first of `count` consecutive free ports, below the ephemeral range to avoid races.
pub fn free_ports(count: u16) -> Result<u16> {
    // Never reuse a range, since a concurrent test's ports appear free while its servers are down.
    static GIVEN: AtomicU16 = AtomicU16::new(0);
    let is_free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    // Use a separate range per process.
    let begin = 10_000 + (std::process::id() % 200) as u16 * 100;
    let firsts = std::iter::repeat_with(|| begin + GIVEN.fetch_add(count, Ordering::Relaxed));
    let mut firsts = firsts.take_while(|first| *first < 32_000);
    firsts.find(|first| (*first..first + count).all(is_free)).context("all ports are taken")
}

/// Returns a free loopback address.
pub fn free_address() -> Result<SocketAddr> {
    Ok(TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?)
}

/// A long-running `vltava` process, killed on drop.
#[derive(Debug)]
pub struct Server {
    child: Child,
    log: PathBuf,
}

impl Server {
    /// Starts the process, appending its output to `log`.
    pub fn start(mut command: Command, log: &Path) -> Result<Self> {
        let file = File::options().create(true).append(true).open(log)?;
        let child = command
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file)
            .spawn()
            .with_context(|| format!("cannot start {command:?}"))?;
        Ok(Self { child, log: log.to_owned() })
    }

    /// Waits until `address` accepts connections. Fails with the log if the process exits first.
    pub fn listens_on(self, address: SocketAddr) -> Result<Self> {
        self.until(&format!("a listener on {address}"), |_| {
            TcpStream::connect(address)?;
            Ok(())
        })
    }

    /// Waits until the log contains `text`. Fails with the log if the process exits first.
    pub fn wait_for_log(self, text: &str) -> Result<Self> {
        self.until(&format!("`{text}`"), |log| {
            ensure!(log.contains(text), "it has not said so");
            Ok(())
        })
    }

    fn until(mut self, what: &str, check: impl Fn(&str) -> Result<()>) -> Result<Self> {
        wait::until(what, START_DEADLINE, || {
            if let Some(status) = self.child.try_wait()? {
                // Reported below: waiting longer would not help.
                return Ok(Err(status));
            }
            check(&self.log())?;
            Ok(Ok(()))
        })?
        .map_err(|status| anyhow::anyhow!("it ended ({status})"))
        .with_context(|| self.log())?;
        Ok(self)
    }

    /// Returns the output so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Returns the process ID.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Kills the process with SIGKILL.
    pub fn kill(mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Sends a signal, such as `STOP`.
    pub fn signal(&self, name: &str) -> Result<()> {
        // The shell's builtin, because minimal systems lack the program.
        let kill = format!("kill -s {name} {}", self.child.id());
        process::run(Command::new("sh").args(["-c", &kill]), "").map(drop)
    }

    /// Sends SIGTERM. Fails unless the process exits successfully.
    pub fn terminate(mut self) -> Result<()> {
        self.signal("TERM")?;
        let status = wait::until("it to end after SIGTERM", STOP_DEADLINE, || {
            self.child.try_wait()?.context("it still runs")
        })
        .with_context(|| self.log())?;
        if !status.success() {
            bail!("it ended with {status}:\n{}", self.log());
        }
        Ok(())
    }

    /// Returns whether the process is running.
    pub fn runs(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The process may already have exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Starts `vltava broker` on a free port with its data in `dir`. Also returns its client address.
pub fn broker(dir: &Path) -> Result<(Server, SocketAddr)> {
    let address = free_address()?;
    Ok((broker_at(dir, address)?, address))
}

/// Starts a broker at `address`, for example to restart a killed one.
pub fn broker_at(dir: &Path, address: SocketAddr) -> Result<Server> {
    broker_with(dir, address, &[])
}

/// Starts a broker with extra `key=value` properties.
pub fn broker_with(dir: &Path, address: SocketAddr, properties: &[&str]) -> Result<Server> {
    start_broker(dir, (address, address), properties)
}

/// Like [`broker_at`], but advertises `proxy`.
pub fn broker_behind(dir: &Path, address: SocketAddr, proxy: SocketAddr) -> Result<Server> {
    start_broker(dir, (address, proxy), &[])
}

fn start_broker(
    dir: &Path,
    (address, advertised): (SocketAddr, SocketAddr),
    properties: &[&str],
) -> Result<Server> {
    let admin = free_address()?;
    let mut command = command(["broker", "--node-id", "1"])?;
    command.arg("--data-dir").arg(dir.join("data"));
    command.args(["--listen", &address.to_string(), "--advertise", &advertised.to_string()]);
    command.args(["--admin-listen", &admin.to_string()]);
    command.args(properties.iter().flat_map(|property| ["--set", property]));
    Server::start(command, &dir.join("broker.log"))?.listens_on(address)
}
