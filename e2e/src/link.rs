//! A proxy in front of a server, which a test can cut.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use test_proxy::{Action, Direction, Framing, Proxy};

/// How often a connection that carries nothing looks whether it may go on.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// What a link does with bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Carries {
    Everything,
    /// Connections stay open. What is sent meanwhile arrives later, as in a network that drops packets for a while.
    Nothing,
    /// The server gets a request, and the connection is closed in place of its answer.
    NoAnswers,
}

/// It lasts until the test's process ends.
#[derive(Clone, Debug)]
pub struct Link {
    address: SocketAddr,
    carries: Arc<AtomicU8>,
}

impl Link {
    pub fn to(server: SocketAddr) -> Result<Self> {
        Self::on(Ipv4Addr::LOCALHOST.into(), server)
    }

    /// The same on another address of this machine, such as the one by which pods reach it.
    pub fn on(address: IpAddr, server: SocketAddr) -> Result<Self> {
        let proxy = Proxy::bind_to(address)?;
        let link = Self { address: proxy.address(), carries: Arc::default() };
        let shared = link.clone();
        proxy.serve(server, Framing::Bytes, move |_| {
            let link = shared.clone();
            Some(move |direction, bytes: &mut Vec<u8>| link.filter(direction, bytes))
        });
        Ok(link)
    }

    /// What clients connect to.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub fn carry(&self, carries: Carries) {
        self.carries.store(carries as u8, Ordering::SeqCst);
    }

    fn does(&self, carries: Carries) -> bool {
        self.carries.load(Ordering::SeqCst) == carries as u8
    }

    fn filter(&self, direction: Direction, bytes: &[u8]) -> Action {
        while self.does(Carries::Nothing) {
            thread::sleep(LOOK_INTERVAL);
        }
        let is_lost = direction == Direction::Response && self.does(Carries::NoAnswers);
        if bytes.is_empty() || is_lost { Action::Close } else { Action::Forward }
    }
}
