//! The broker as a process, and the commands of the JMS client in it. A name that begins with
//! `topic.` is a topic.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use connect_api::config::Config;
use e2e::vltava::{Server, free_ports};
use e2e::{install, wait};
use parking_lot::Mutex;
use tempfile::TempDir;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

const ARTIFACTS: [&str; 4] = [
    "org.apache.artemis:artemis-server:2.58.0",
    "org.apache.artemis:artemis-amqp-protocol:2.58.0",
    "org.apache.artemis:artemis-stomp-protocol:2.58.0",
    "org.apache.artemis:artemis-jakarta-client:2.58.0",
];

pub(crate) struct Artemis {
    server: Option<Server>,
    port: u16,
    data: PathBuf,
    /// Disk usage percentage above which it rejects messages; -1 disables the limit.
    max_disk_usage: i32,
    logs: TempDir,
}

/// Of all queues or subscriptions of a destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) messages: usize,
    pub(crate) unacknowledged: usize,
    pub(crate) consumers: usize,
}

impl Artemis {
    /// One for all tests that run at a time. It ends with the last of them.
    pub(crate) fn shared() -> Result<Arc<Artemis>> {
        static SHARED: Mutex<Weak<Artemis>> = Mutex::new(Weak::new());
        let mut shared = SHARED.lock();
        let artemis = shared.upgrade().map_or_else(|| Artemis::new(None).map(Arc::new), Ok)?;
        *shared = Arc::downgrade(&artemis);
        Ok(artemis)
    }

    pub(crate) fn new(disk: Option<&Path>) -> Result<Artemis> {
        let logs = TempDir::new()?;
        let data = disk.unwrap_or(logs.path()).to_owned();
        let created = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
        std::fs::write(data.join("ca.pem"), created.cert.pem())?;
        std::fs::write(data.join("key.der"), created.signing_key.serialize_der())?;
        let max_disk_usage = disk.map_or(-1, |_| 90);
        let mut artemis =
            Artemis { server: None, port: free_ports(3)?, data, max_disk_usage, logs };
        artemis.start()?;
        Ok(artemis)
    }

    pub(crate) fn start(&mut self) -> Result<()> {
        let mut java =
            install::java(&install::java_program("Mq", include_str!("Mq.java"), &ARTIFACTS)?);
        java.args(["Mq", &self.port.to_string()]).arg(&self.data);
        java.args([self.max_disk_usage.to_string(), std::process::id().to_string()]);
        self.server =
            Some(Server::start(java, &self.logs.path().join("log"))?.listens_on(self.at(2))?);
        Ok(())
    }

    pub(crate) fn kill(&mut self) -> Result<()> {
        self.server.take().context("it does not run")?.kill()
    }

    fn at(&self, step: u16) -> SocketAddr {
        ([127, 0, 0, 1], self.port + step).into()
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.at(0)
    }

    /// The address with TLS, and the file of its certificate.
    pub(crate) fn tls(&self) -> (SocketAddr, String) {
        (self.at(1), self.data.join("ca.pem").display().to_string())
    }

    /// For a source or a sink. `more` has `key=value` pairs with `;` between them.
    pub(crate) fn config(&self, scheme: &str, destination: &str, more: &str) -> Config {
        let kind = if destination.starts_with("topic.") { "topic" } else { "queue" };
        let all = format!(
            "java.naming.provider.url={scheme}://{};java.naming.security.principal=connect;java.naming.security.credentials=secret;\
             jms.destination.name={destination};jms.destination.type={kind};kafka.topic=numbers;{more}",
            self.address()
        );
        let pairs = all.split(';').filter_map(|pair| pair.split_once('='));
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    pub(crate) fn run(&self, command: &str) -> Result<Vec<String>> {
        let mut stream = TcpStream::connect(self.at(2))?;
        let mut response = String::new();
        stream.set_read_timeout(Some(TIMEOUT))?;
        writeln!(stream, "{command}")?;
        stream.read_to_string(&mut response)?;
        let log = || self.server.as_ref().map_or_default(Server::log);
        Ok(response.strip_suffix("done").with_context(log)?.lines().map(str::to_owned).collect())
    }

    /// TextMessages with a number and so many blanks, and with that number as the property `n`.
    pub(crate) fn send(
        &self,
        destination: &str,
        numbers: Range<u64>,
        padding: usize,
    ) -> Result<()> {
        self.run(&format!("send {destination} {} {} {padding}", numbers.start, numbers.end))
            .map(drop)
    }

    /// Takes the messages of a queue, which are numbers. It may leave some of very many.
    pub(crate) fn take_numbers(&self, queue: &str) -> Result<Vec<u64>> {
        let lines = self.run(&format!("take {queue}"))?;
        lines.iter().map(|line| Ok(line.split('\t').next().unwrap_or_default().parse()?)).collect()
    }

    pub(crate) fn counts(&self, destination: &str) -> Result<Counts> {
        let lines = self.run(&format!("count {destination}"))?;
        Ok(Counts {
            messages: lines[0].parse()?,
            unacknowledged: lines[1].parse()?,
            consumers: lines[2].parse()?,
        })
    }

    /// Waits without blocking other tasks.
    pub(crate) async fn wait_until(
        self: &Arc<Self>,
        destination: &str,
        holds: fn(Counts) -> bool,
    ) -> Result<()> {
        let artemis = Arc::clone(self);
        let name = destination.to_owned();
        let read_counts = move || {
            let counts = artemis.counts(&name)?;
            ensure!(holds(counts), "{name} has {counts:?}");
            Ok(())
        };
        tokio::task::spawn_blocking(|| wait::until("the broker's counts", TIMEOUT, read_counts))
            .await?
    }
}
