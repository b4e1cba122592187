//! The service interface and its replies.

use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use protocol::latest::{ApiKey, frame};
use protocol::{Message, Segment};

use crate::metrics::requests::PhaseTimes;
use crate::metrics::usage::ClientUsage;
use crate::session::{CloseReason, Identity, Session};

/// The encoded response, or why the connection must end instead.
pub(crate) type ReplyFuture =
    Pin<Box<dyn Future<Output = Result<Vec<Segment>, CloseReason>> + Send>>;

/// A handler of request frames.
pub(crate) trait Service: Send + Sync + 'static {
    /// Handles one request frame (without its length). Must not block.
    fn call(self: &Arc<Self>, session: &mut Session, frame: Bytes) -> Reply;

    /// Returns the counters for a client's traffic, if it is counted.
    fn client_usage(&self, _identity: &Identity, _client_id: &str) -> Option<Arc<ClientUsage>> {
        None
    }

    /// Called when a request's response has been written, or when it needs none.
    fn on_finished(&self, _: ApiKey, _: &PhaseTimes, _: &Identity, _client_id: &[u8]) {}

    /// Returns whether the address belongs to a cluster node, which is exempt from limits.
    fn is_node(&self, _ip: IpAddr) -> bool {
        false
    }
}

pub(crate) enum Reply {
    /// An immediate response.
    Now(Vec<Segment>),
    /// No response (produce with acks=0).
    Nothing,
    /// A deferred response. Later requests may be handled concurrently. The first poll starts the
    /// work, and [`super::pipeline`] may delay it.
    Later(ReplyFuture),
    /// A deferred response that blocks later requests.
    Exclusive(ReplyFuture),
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

pub(crate) fn encode<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    response: &M,
) -> Result<Vec<Segment>, CloseReason> {
    Ok(frame::encode_response(key, version, correlation_id, response)?)
}
