//! Opens a listening socket.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::net::{TcpListener, TcpSocket};

use crate::platform::OsListener;

/// Default `socket.listen.backlog.size`, large because all clients reconnect together after a
/// restart. The kernel caps it at `net.core.somaxconn`.
pub(super) const BACKLOG: u32 = 65_535;

/// Why the listener could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    #[error("port {} on {} is in use: stop the process that has it, or choose another port", addr.port(), addr.ip())]
    InUse { addr: SocketAddr },
    /// Ports below 1024 need a privilege; or the address is not one of this machine's.
    #[error("failed to listen on {addr}")]
    Other {
        addr: SocketAddr,
        #[source]
        source: io::Error,
    },
}

pub(crate) async fn bind(addr: SocketAddr) -> Result<OsListener, ListenError> {
    OsListener::bind(addr).await.map_err(|source| listen_error(addr, source))
}

/// Binds a socket for Kafka clients and returns it with its address.
pub(super) fn listen(
    addr: SocketAddr,
    backlog: u32,
) -> Result<(TcpListener, SocketAddr), ListenError> {
    let open = || {
        let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(addr)?;
        let bound = socket.local_addr()?;
        Ok((socket.listen(backlog)?, bound))
    };
    open().map_err(|source| listen_error(addr, source))
}

fn listen_error(addr: SocketAddr, source: io::Error) -> ListenError {
    match source.kind() {
        ErrorKind::AddrInUse => ListenError::InUse { addr },
        _ => ListenError::Other { addr, source },
    }
}
