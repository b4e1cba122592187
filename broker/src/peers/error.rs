//! Errors from calls to peers.

use std::io;

use protocol::{DecodeError, EncodeError};
use thiserror::Error;

#[derive(Debug, Error)]
pub(crate) enum PeerError {
    /// The metadata has no address for this node.
    #[error("node {0} is not known")]
    Unknown(i32),
    #[error("failed to connect to {address}")]
    Connect {
        /// Host and port.
        address: String,
        #[source]
        source: io::Error,
    },
    /// The connection ended before the answer came: the request may have been executed.
    #[error("the connection to the peer has ended")]
    Closed,
    /// No answer in time: the request may have been executed.
    #[error("the request to the peer timed out")]
    TimedOut,
    #[error("the peer's response is malformed")]
    Decode(#[from] DecodeError),
    #[error("the request cannot be written")]
    Encode(#[from] EncodeError),
}

impl PeerError {
    /// Returns whether nothing is listening at the peer's address.
    pub(crate) fn is_connection_refused(&self) -> bool {
        matches!(self, Self::Connect { source, .. } if source.kind() == io::ErrorKind::ConnectionRefused)
    }
}
