//! This broker's requests to the active controller.

use std::time::Duration;

use protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use protocol::messages::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AlterPartitionRequest,
    AlterPartitionResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    BrokerRegistrationRequest, BrokerRegistrationResponse, CreateTopicsRequest,
    CreateTopicsResponse, DescribeQuorumRequest, DescribeQuorumResponse, QuorumMessageRequest,
    QuorumMessageResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use protocol::{ErrorCode, Request};
use thiserror::Error;
use tokio::time::Instant;

use super::Cluster;
use super::metadata::METADATA_TOPIC;
use crate::peers::{Channel, PeerError};
use crate::replication::alter_partition;
use crate::session::CloseReason;

const BACKOFF: Duration = Duration::from_millis(50);
/// Timeout per attempt, in case the controller hangs.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

/// No active controller answered in time.
#[derive(Debug, Error)]
#[error("no active controller has answered: {0}")]
pub(crate) struct NoController(AttemptError);

/// Failure of one attempt to reach the active controller.
#[derive(Debug, Error)]
enum AttemptError {
    #[error("the metadata quorum has no leader")]
    NoLeader,
    #[error("the request timed out")]
    TimedOut,
    #[error("{}", ErrorCode::NOT_CONTROLLER.message())]
    NotController,
    #[error(transparent)]
    Local(CloseReason),
    #[error(transparent)]
    Peer(PeerError),
}

/// A request that the active controller answers.
pub(crate) trait ControllerRequest: Request {
    /// The version used between brokers.
    const VERSION: i16;

    const CHANNEL: Channel;

    /// Returns the error code that shows whether the controller was active.
    fn error_code(response: &Self::Response) -> i16;
}

macro_rules! controller_request {
    ($request:ident -> $response:ident, version $version:expr, $channel:ident, $error:expr) => {
        impl ControllerRequest for $request {
            const VERSION: i16 = $version;
            const CHANNEL: Channel = Channel::$channel;

            fn error_code(response: &$response) -> i16 {
                let error: fn(&$response) -> i16 = $error;
                error(response)
            }
        }
    };
}

controller_request!(BrokerRegistrationRequest -> BrokerRegistrationResponse, version 4, Control, |r| r.error_code);
controller_request!(BrokerHeartbeatRequest -> BrokerHeartbeatResponse, version 1, Heartbeat, |r| r.error_code);
controller_request!(AlterPartitionRequest -> AlterPartitionResponse, version alter_partition::VERSION, Control, |r| r.error_code);
controller_request!(AllocateProducerIdsRequest -> AllocateProducerIdsResponse, version 0, Control, |r| r.error_code);
controller_request!(QuorumMessageRequest -> QuorumMessageResponse, version 0, Elections, |r| r.error_code);
controller_request!(DescribeQuorumRequest -> DescribeQuorumResponse, version 0, CatchUp, |r| r.error_code);
controller_request!(UpdateFeaturesRequest -> UpdateFeaturesResponse, version 2, Forwarded, |r| r.error_code);
controller_request!(CreateTopicsRequest -> CreateTopicsResponse, version 7, Forwarded, |r| {
    r.topics.first().map_or(0, |topic| topic.error_code)
});

/// Sends a request to the active controller, retrying until `timeout`. It may be executed twice.
///
/// # Errors
/// [`NoController`].
pub(crate) async fn call<R: ControllerRequest>(
    cluster: &Cluster,
    request: &R,
    timeout: Duration,
) -> Result<R::Response, NoController> {
    let deadline = Instant::now() + timeout;
    loop {
        let reason = match attempt(cluster, request, deadline).await {
            Ok(response) if R::error_code(&response) == ErrorCode::NOT_CONTROLLER.0 => {
                AttemptError::NotController
            }
            Ok(response) => return Ok(response),
            Err(reason) => reason,
        };
        if Instant::now() + BACKOFF >= deadline {
            return Err(NoController(reason));
        }
        tokio::time::sleep(BACKOFF).await;
    }
}

/// Waits until this node's metadata reaches the end of the active controller's log. Returns `false`
/// on timeout.
///
/// An isolated controller answers until it steps down, which can be a second after its successor's
/// election.
pub(crate) async fn catch_up(cluster: &Cluster, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    let Some(end) = log_end_offset(cluster, timeout).await else { return false };
    let reached = cluster.image.wait_for(|image| image.offset() >= end);
    tokio::time::timeout_at(deadline, reached).await.is_ok()
}

/// Returns the end of the active controller's log. A new leader's high watermark may be behind.
async fn log_end_offset(cluster: &Cluster, timeout: Duration) -> Option<u64> {
    let topic =
        TopicData { topic_name: METADATA_TOPIC.into(), partitions: vec![PartitionData::default()] };
    let request = DescribeQuorumRequest { topics: vec![topic] };
    let response = call(cluster, &request, timeout).await.ok()?;
    let quorum = response.topics.first()?.partitions.first()?;
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id)?;
    u64::try_from(leader.log_end_offset).ok()
}

async fn attempt<R: ControllerRequest>(
    cluster: &Cluster,
    request: &R,
    deadline: Instant,
) -> Result<R::Response, AttemptError> {
    let remaining = deadline.saturating_duration_since(Instant::now()).min(ATTEMPT_TIMEOUT);
    match cluster.quorum.leader().node_id {
        None => Err(AttemptError::NoLeader),
        Some(node) if node == cluster.node_id => {
            let response = cluster.call_local(R::VERSION, request);
            let response = tokio::time::timeout(remaining, response).await;
            response.map_err(|_| AttemptError::TimedOut)?.map_err(AttemptError::Local)
        }
        Some(node) => {
            let response =
                cluster.controllers.call(node, R::CHANNEL, R::VERSION, request, remaining).await;
            response.map_err(AttemptError::Peer)
        }
    }
}
