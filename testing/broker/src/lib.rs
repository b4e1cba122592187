//! A real broker in a test's own process, for the tests of crates that are its clients.
//!
//! It must not depend on those crates. It is only a dev-dependency and panics on errors.

pub mod certificates;
pub mod examples;
pub mod protected;
pub mod routes;
mod sasl;
pub mod tokens;
mod watchdog;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::{Duration, Instant};

use broker::{Broker, BrokerConfig, BrokerHandle};
use tempfile::TempDir;

use watchdog::Watchdog;

/// Settings for speed: client tests involve neither power failures nor many groups.
const QUICK: [(&str, &str); 5] = [
    ("group.initial.rebalance.delay.ms", "0"),
    ("log.flush.before.ack", "false"),
    ("offsets.topic.num.partitions", "3"),
    ("share.coordinator.state.topic.num.partitions", "3"),
    ("transaction.state.log.num.partitions", "3"),
];
/// How long to wait for a stopped broker's directory or port to become free.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const START_BACK_OFF: Duration = Duration::from_millis(20);

/// A broker on a free port of the loopback address. Its data are deleted when this is dropped.
#[derive(Debug)]
pub struct TestBroker {
    /// `None` while it is stopped.
    handle: Option<BrokerHandle>,
    config: BrokerConfig,
    data: TempDir,
    _watchdog: Watchdog,
}

impl TestBroker {
    /// Starts a broker with `configs` in addition to the test defaults.
    pub async fn start(configs: &[(&str, &str)]) -> Self {
        Self::launch(configs, None).await
    }

    /// Like [`Self::start`], and also serves the broker's metrics.
    pub async fn start_with_admin_port(configs: &[(&str, &str)]) -> Self {
        Self::launch(configs, Some((Ipv4Addr::LOCALHOST, 0).into())).await
    }

    async fn launch(configs: &[(&str, &str)], admin_listen: Option<SocketAddr>) -> Self {
        let data = TempDir::new().expect("create a temporary directory");
        let mut local = BrokerConfig::local(data.path());
        local.admin_listen = admin_listen;
        let mut config = QUICK.iter().chain(configs).fold(local, |all, (k, v)| all.with(k, v));
        let handle = Broker::start(config.clone()).await.expect("the broker starts");
        config.listen = handle.addr();
        Self { handle: Some(handle), config, data, _watchdog: Watchdog::start() }
    }

    /// Returns the address, even while stopped.
    pub fn addr(&self) -> SocketAddr {
        self.config.listen
    }

    /// The address of one of its listeners, while it runs.
    pub fn listener_addr(&self, name: &str) -> SocketAddr {
        let handle = self.handle.as_ref().expect("the broker runs");
        handle.listener_addr(name).expect("the broker has the listener")
    }

    /// Returns the address of `/metrics`, while it runs.
    pub fn admin_addr(&self) -> SocketAddr {
        self.handle.as_ref().and_then(BrokerHandle::admin_addr).expect("an admin port")
    }

    /// The value of `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        self.addr().to_string()
    }

    /// Returns the log directory.
    pub fn data_dir(&self) -> &Path {
        self.data.path()
    }

    /// Shuts it down cleanly.
    pub async fn stop(&mut self) {
        let handle = self.handle.take().expect("the broker runs");
        handle.shutdown().await.expect("the broker shuts down");
    }

    /// Starts it after [`Self::stop`], with the same data and address.
    pub async fn restart(&mut self) {
        assert!(self.handle.is_none(), "the broker runs");
        let deadline = Instant::now() + START_TIMEOUT;
        while self.handle.is_none() {
            match Broker::start(self.config.clone()).await {
                Ok(handle) => self.handle = Some(handle),
                Err(error) => {
                    assert!(Instant::now() < deadline, "the broker does not start: {error}");
                    tokio::time::sleep(START_BACK_OFF).await;
                }
            }
        }
    }
}
