//! The quorum's messages: out over [`Peers`], in by the API [`QuorumMessageRequest`].

use std::sync::Arc;
use std::time::Duration;

use protocol::messages::QuorumMessageRequest;
use protocol::messages::quorum_message_request::SenderEndpoint;
use protocol::{ErrorCode, Str};
use quorum::raft::{Call, NoAnswer, Request, Response};

use crate::peers::{Channel, Peers};

/// The only version of the message.
const VERSION: i16 = 0;
/// Fetch timeout, including the time parked at the leader.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// How long any other message may wait.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Sends messages to other nodes, each as a task.
pub(crate) struct Messenger {
    pub(crate) node_id: i32,
    pub(crate) cluster_id: Str,
    /// Where others reach this node.
    pub(crate) advertised: (Str, u16),
    pub(crate) peers: Arc<Peers>,
    pub(crate) runtime: tokio::runtime::Handle,
}

impl Messenger {
    /// Sends a message and passes the response or error to `on_complete`.
    pub(crate) fn send(
        &self,
        to: i32,
        request: Request,
        on_complete: impl FnOnce(Result<Response, NoAnswer>) + Send + 'static,
    ) {
        // Votes must not queue behind a parked fetch.
        let (channel, timeout) =
            if matches!(request.call, Call::Fetch { .. } | Call::FetchSnapshot { .. }) {
                (Channel::Quorum, FETCH_TIMEOUT)
            } else {
                (Channel::Votes, TIMEOUT)
            };
        // Fetches carry the address too, so that the leader can probe prospective voters.
        let (host, port) = self.advertised.clone();
        let message = QuorumMessageRequest {
            cluster_id: self.cluster_id.clone(),
            node_id: self.node_id,
            message: request.to_bytes(),
            sender_endpoint: SenderEndpoint { host, port },
        };
        let peers = Arc::clone(&self.peers);
        self.runtime.spawn(async move {
            on_complete(exchange(&peers, to, channel, &message, timeout).await);
        });
    }
}

async fn exchange(
    peers: &Peers,
    to: i32,
    channel: Channel,
    message: &QuorumMessageRequest,
    timeout: Duration,
) -> Result<Response, NoAnswer> {
    match peers.call_with_address(to, channel, VERSION, message, timeout).await {
        Ok((response, address)) if response.error_code == ErrorCode::NONE.0 => {
            if response.leader_id >= 0 && !response.leader_host.is_empty() {
                peers.suggest(response.leader_id, &response.leader_host, response.leader_port);
            }
            let response = match Response::from_bytes(&response.message) {
                Ok(response) => response,
                Err(error) => {
                    tracing::warn!(node = to, %error, "a quorum message cannot be read");
                    return Err(NoAnswer::Silence);
                }
            };
            if response.from.id != to {
                let (host, port) = &*address;
                tracing::warn!("node {} is at {host}:{port}, not node {to}", response.from.id);
                peers.reject_address(to, channel, &address);
                return Err(NoAnswer::Silence);
            }
            peers.confirm_address(to, channel, &address);
            Ok(response)
        }
        Ok((response, address)) => {
            let code = ErrorCode(response.error_code);
            if code == ErrorCode::INCONSISTENT_CLUSTER_ID {
                let ((host, port), id) = (&*address, &message.cluster_id);
                tracing::warn!(
                    "the node at {host}:{port} is not in cluster {id}: check --cluster-id and the \
                     addresses in controller.quorum.*"
                );
                peers.reject_address(to, channel, &address);
            } else {
                tracing::warn!(node = to, error = code.message(), "a quorum message was rejected");
            }
            Err(NoAnswer::Silence)
        }
        Err(error) => {
            tracing::debug!(node = to, %error, "a quorum message was not answered");
            Err(if error.is_connection_refused() { NoAnswer::Refused } else { NoAnswer::Silence })
        }
    }
}
