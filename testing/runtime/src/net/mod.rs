//! Simulated TCP between hosts.
//!
//! A connection delivers its bytes in order. Lost packets therefore appear as delays, which can be
//! long enough that a request arrives after its retry on another connection. Send buffers have no
//! limit.

mod stream;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::{Mutex, mpsc};

use crate::Process;
use crate::scheduler::now_us;
pub use stream::TcpStream;

const LATENCY_US: std::ops::Range<u64> = 50..1_500;

/// Bytes that a host writes to a connection.
#[derive(Debug)]
pub struct Packet<'a> {
    pub from: Ipv4Addr,
    pub to: Ipv4Addr,
    /// Whether the sender opened the connection.
    pub is_request: bool,
    pub bytes: &'a [u8],
}

/// The fate of a [`Packet`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    Normal,
    /// It and all later bytes of its connection arrive late.
    Delayed(Duration),
    /// The connection breaks instead.
    Reset,
}

type Filter = Rc<dyn Fn(&Packet<'_>) -> Delivery>;

#[derive(Default)]
struct Network {
    listeners: RefCell<BTreeMap<SocketAddr, mpsc::UnboundedSender<TcpStream>>>,
    /// The time in microseconds until which each direction of a link drops packets.
    cuts: RefCell<BTreeMap<(Ipv4Addr, Ipv4Addr), u64>>,
    filter: RefCell<Option<Filter>>,
    last_port: Cell<u16>,
}

fn network() -> Rc<Network> {
    Process::default().local_or_default()
}

/// Drops the packets from one host to another until the simulated time `until_ms`.
pub fn cut(from: Ipv4Addr, to: Ipv4Addr, until_ms: u64) {
    let network = network();
    let mut cuts = network.cuts.borrow_mut();
    let until_us = cuts.entry((from, to)).or_default();
    *until_us = (until_ms * 1_000).max(*until_us);
}

/// Lets `filter` decide the fate of every packet.
pub fn set_filter(filter: impl Fn(&Packet<'_>) -> Delivery + 'static) {
    network().filter.replace(Some(Rc::new(filter)));
}

/// Returns the time at which a packet that is sent now arrives.
fn arrival_us(from: Ipv4Addr, to: Ipv4Addr) -> u64 {
    let restored_us = network().cuts.borrow().get(&(from, to)).copied().unwrap_or(0);
    now_us().max(restored_us) + fastrand::u64(LATENCY_US)
}

/// Resolves IP addresses. There are no host names.
pub async fn lookup_host(
    (host, port): (impl AsRef<str>, u16),
) -> io::Result<impl Iterator<Item = SocketAddr>> {
    let ip: Ipv4Addr = host.as_ref().parse().map_err(io::Error::other)?;
    (ip, port).to_socket_addrs()
}

fn host_of(address: SocketAddr) -> Ipv4Addr {
    match address.ip() {
        IpAddr::V4(host) => host,
        IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
    }
}

#[derive(Debug, Default)]
pub struct TcpSocket(Cell<Option<SocketAddr>>);

impl TcpSocket {
    pub fn new_v4() -> io::Result<Self> {
        Ok(Self::default())
    }

    pub fn new_v6() -> io::Result<Self> {
        Err(ErrorKind::Unsupported.into())
    }

    pub fn set_reuseaddr(&self, _: bool) -> io::Result<()> {
        Ok(())
    }

    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        self.0.set(Some(address));
        Ok(())
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.get().ok_or(ErrorKind::NotConnected.into())
    }

    pub fn listen(self, _backlog: u32) -> io::Result<TcpListener> {
        let (sender, receiver) = mpsc::unbounded_channel();
        let previous = network().listeners.borrow_mut().insert(self.local_addr()?, sender);
        assert!(previous.is_none_or(|previous| previous.is_closed()), "the address is in use");
        Ok(TcpListener(Mutex::new(receiver)))
    }
}

#[derive(Debug)]
pub struct TcpListener(Mutex<mpsc::UnboundedReceiver<TcpStream>>);

impl TcpListener {
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let stream = self.0.lock().await.recv().await.ok_or(ErrorKind::NotConnected)?;
        let peer = stream.peer_addr()?;
        Ok((stream, peer))
    }
}
