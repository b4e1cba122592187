//! Opens a listening socket.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::net::{TcpListener, TcpSocket};

/// Connections that may wait to be accepted, where `socket.listen.backlog.size` is not set: all clients of a broker that has restarted
/// come at once. The system lowers it to `net.core.somaxconn`.
pub(super) const BACKLOG: u32 = 65_535;

/// Why the listener could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// Another process has the port.
    #[error("port {} on {} is in use: stop the process that has it, or choose another port", addr.port(), addr.ip())]
    InUse {
        /// Where we wanted to listen.
        addr: SocketAddr,
    },
    /// Ports below 1024 need a privilege; or the address is not one of this machine's.
    #[error("failed to listen on {addr}")]
    Other {
        /// Where we wanted to listen.
        addr: SocketAddr,
        /// What the system said.
        #[source]
        source: io::Error,
    },
}

/// Opens a listening socket.
pub(crate) async fn bind(addr: SocketAddr) -> Result<TcpListener, ListenError> {
    TcpListener::bind(addr).await.map_err(|source| refusal(addr, source))
}

/// Opens a listening socket for Kafka clients, and says which address it has.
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
    open().map_err(|source| refusal(addr, source))
}

fn refusal(addr: SocketAddr, source: io::Error) -> ListenError {
    match source.kind() {
        ErrorKind::AddrInUse => ListenError::InUse { addr },
        _ => ListenError::Other { addr, source },
    }
}
