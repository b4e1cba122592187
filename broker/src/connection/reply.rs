//! What a service says to a frame.

use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use protocol::{ApiKey, Message, Segment, frame};

use crate::session::{CloseReason, Session};

/// The encoded response, or why the connection must end instead.
pub(crate) type ReplyFuture =
    Pin<Box<dyn Future<Output = Result<Vec<Segment>, CloseReason>> + Send>>;

/// What handles the frames of connections.
pub(crate) trait Service: Send + Sync + 'static {
    /// Handles one request frame (without its length). Must not block.
    fn call(self: &Arc<Self>, session: &mut Session, frame: Bytes) -> Reply;

    /// Whether another node of the cluster has this address: no limit keeps it out.
    fn is_node(&self, _ip: IpAddr) -> bool {
        false
    }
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

/// A response frame.
pub(crate) fn encode<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    response: &M,
) -> Result<Vec<Segment>, CloseReason> {
    Ok(frame::encode_response(key, version, correlation_id, response)?)
}
