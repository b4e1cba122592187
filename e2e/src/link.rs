//! A proxy for injecting network faults.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use test_proxy::{Action, Direction, Framing, Proxy};

/// How often a blocked connection checks whether it may resume.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A link's forwarding mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Carries {
    Everything,
    /// Connections stay open and data is delayed, as during temporary packet loss.
    Nothing,
    /// Requests reach the server, but the connection closes instead of returning the response.
    NoAnswers,
}

/// A proxy that runs until the test process exits.
#[derive(Clone, Debug)]
pub struct Link {
    address: SocketAddr,
    carries: Arc<AtomicU8>,
}

impl Link {
    pub fn to(server: SocketAddr) -> Result<Self> {
        Self::on(Ipv4Addr::LOCALHOST.into(), server)
    }

    /// Starts a proxy on a specific local address, such as one reachable from pods.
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

    /// Returns the proxy's listen address.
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
            thread::sleep(POLL_INTERVAL);
        }
        let is_lost = direction == Direction::Response && self.does(Carries::NoAnswers);
        if bytes.is_empty() || is_lost { Action::Close } else { Action::Forward }
    }
}
