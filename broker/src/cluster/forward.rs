//! Forwards admin requests to the active controller (KIP-590). Request and response travel
//! unchanged in an Envelope.

use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use protocol::messages::EnvelopeResponse;
use protocol::{ErrorCode, Segment, frame};
use tokio::time::Instant;

use super::{Cluster, envelope};
use crate::peers::Channel;
use crate::session::{CloseReason, RequestContext};

const VERSION: i16 = 0;
/// Time to wait for an active controller before failing the request locally.
const TIMEOUT: Duration = Duration::from_secs(20);
const BACKOFF: Duration = Duration::from_millis(50);

/// Forwards a frame, without its length prefix, to the active controller.
pub(crate) async fn forward(
    cluster: &Cluster,
    ctx: &RequestContext,
    frame: Bytes,
) -> Result<Vec<Segment>, CloseReason> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let leader = cluster.quorum.leader().node_id;
        let is_expired = Instant::now() >= deadline;
        if is_expired || leader == Some(cluster.node_id) {
            return cluster.handle_frame_locally(&ctx.identity, frame).await;
        }
        if let Some(node) = leader {
            match send(cluster, ctx, node, frame.clone(), deadline).await {
                Attempt::Completed(segments) => return Ok(segments),
                // Retrying cannot help. Handle it locally to produce the specific error.
                Attempt::Rejected => {
                    return cluster.handle_frame_locally(&ctx.identity, frame).await;
                }
                Attempt::Retry => {}
            }
        }
        tokio::time::sleep(BACKOFF).await;
    }
}

/// The outcome of one attempt.
enum Attempt {
    Completed(Vec<Segment>),
    /// The controller cannot decode the request or encode the response.
    Rejected,
    /// Another node may be the active controller by now.
    Retry,
}

async fn send(
    cluster: &Cluster,
    ctx: &RequestContext,
    node: i32,
    request_data: Bytes,
    deadline: Instant,
) -> Attempt {
    let Ok(envelope) = envelope::wrap(&ctx.identity, request_data) else {
        return Attempt::Rejected;
    };
    let remaining = deadline.saturating_duration_since(Instant::now());
    let response =
        cluster.controllers.call(node, Channel::Forwarded, VERSION, &envelope, remaining).await;
    match response {
        Ok(EnvelopeResponse { error_code: 0, response_data: Some(data) }) => match framed(data) {
            Some(segment) => Attempt::Completed(vec![segment]),
            None => Attempt::Rejected,
        },
        Ok(failed) if failed.error_code == ErrorCode::INVALID_REQUEST.0 => Attempt::Rejected,
        Ok(failed) if failed.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED.0 => {
            tracing::warn!(
                node,
                "the active controller rejects requests from this node: add this node's principal to super.users"
            );
            Attempt::Rejected
        }
        Ok(_) => Attempt::Retry,
        Err(error) => {
            tracing::debug!(node, %error, "a forwarded request was not answered");
            Attempt::Retry
        }
    }
}

/// Adds the length prefix to a response.
fn framed(data: Bytes) -> Option<Segment> {
    let mut framed = BytesMut::with_capacity(frame::LENGTH_BYTES + data.len());
    framed.put_i32(i32::try_from(data.len()).ok()?);
    framed.put(data);
    Some(Segment::Bytes(framed.freeze()))
}
