//! What a service says to a frame.

use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use protocol::{DecodeError, EncodeError, Segment};
use transport::tls::HandshakeError;

use crate::listener::ConnectionLimits;
use crate::session::Session;

/// The encoded response, or why the connection must end instead.
pub(crate) type ReplyFuture =
    Pin<Box<dyn Future<Output = Result<Vec<Segment>, CloseReason>> + Send>>;

/// What handles the frames of connections.
pub(crate) trait Service: Send + Sync + 'static {
    /// Handles one request frame (without its length). Must not block.
    fn call(self: &Arc<Self>, session: &mut Session, frame: Bytes) -> Reply;

    /// How many connections there may be as of now.
    fn connection_limits(&self) -> ConnectionLimits {
        ConnectionLimits::default()
    }

    /// Whether another node of the cluster has this address: no limit keeps it out.
    fn is_node(&self, _ip: IpAddr) -> bool {
        false
    }

    /// Counts a new connection. If its address is above its quota, gives the time after which it is closed unserved.
    fn connection_refusal(&self, _ip: IpAddr) -> Option<std::time::Duration> {
        None
    }

    /// A connection was refused. It may be of a node whose address is not known yet.
    fn refused(&self) {}
}

/// The answer to one frame.
pub(crate) enum Reply {
    /// Answered.
    Now(Vec<Segment>),
    /// No answer is due (produce with acks=0).
    Nothing,
    /// Answered later; the frames behind it may be handled meanwhile.
    Later(ReplyFuture),
    /// Answered later; the frames behind it wait until then.
    Exclusive(ReplyFuture),
    /// The connection must end.
    Close(CloseReason),
}

impl std::fmt::Debug for Reply {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Now(_) => "Now",
            Self::Nothing => "Nothing",
            Self::Later(_) => "Later",
            Self::Exclusive(_) => "Exclusive",
            Self::Close(_) => "Close",
        })
    }
}

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CloseReason {
    /// The client closed it.
    #[error("closed by the client")]
    ByClient,
    /// Nothing was sent for `connections.max.idle.ms`.
    #[error("idle for too long")]
    Idle,
    /// The broker is stopping, or a client that has not logged in must make room for others.
    #[error("the broker is stopping, or needs room for other clients that log in")]
    Shutdown,
    /// Its address opens more connections than its quota allows.
    #[error("its address is above its connection_creation_rate")]
    ConnectionQuota,
    /// There is no TLS session.
    #[error(transparent)]
    Handshake(#[from] HandshakeError),
    /// The handshake and the login have a deadline.
    #[error("the client has not finished its TLS handshake or its login in time")]
    NoLogin,
    /// The same for a connection that only watches or probes the port.
    #[error("the client has sent nothing")]
    Silent,
    /// The rest of a frame does not come.
    #[error("the client has stopped in the middle of a request")]
    StalledFrame,
    /// The socket takes nothing.
    #[error("the client does not read its responses")]
    SlowReader,
    /// The socket failed.
    #[error("the socket failed: {0}")]
    Io(#[from] std::io::Error),
    /// The length in front of a frame is negative or above `socket.request.max.bytes`.
    #[error(
        "a frame of {len} bytes is refused, the limit is {max} (socket.request.max.bytes; before a login sasl.server.max.receive.size)"
    )]
    FrameLength {
        /// As sent.
        len: i32,
        /// The limit.
        max: usize,
    },
    /// The frame is not a request that we can read.
    #[error("a request that cannot be read: {0}")]
    Malformed(#[from] DecodeError),
    /// The client has not logged in, or its session is over.
    #[error("{0}")]
    Login(&'static str),
    /// No such API here, or not in this version.
    #[error("API {api_key} version {api_version} is not served")]
    NotServed {
        /// As sent.
        api_key: i16,
        /// As sent.
        api_version: i16,
    },
    /// A client has waited too long for this node to learn the ACLs.
    #[error("this node does not know the ACLs yet")]
    AclsNotKnown,
    /// The response could not be encoded, which is a bug of ours.
    #[error("a response that cannot be encoded: {0}")]
    Response(#[from] EncodeError),
    /// A produce with acks=0 failed: closing is the only way to tell.
    #[error("a produce request with acks=0 failed with {0}")]
    UnacknowledgedProduce(&'static str),
}
