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
        let late = Instant::now() >= deadline;
        if late || leader == Some(cluster.node_id) {
            return cluster.answer_frame_here(&ctx.identity, frame).await;
        }
        if let Some(node) = leader {
            match ask(cluster, ctx, node, frame.clone(), deadline).await {
                Asked::Answered(segments) => return Ok(segments),
                // Retrying cannot help. Handle it locally to produce the specific error.
                Asked::Refused => {
                    return cluster.answer_frame_here(&ctx.identity, frame).await;
                }
                Asked::Elsewhere => {}
            }
        }
        tokio::time::sleep(BACKOFF).await;
    }
}

/// The outcome of one attempt.
enum Asked {
    Answered(Vec<Segment>),
    /// The controller cannot decode the request or encode the response.
    Refused,
    /// Another node may be the active controller by now.
    Elsewhere,
}

async fn ask(
    cluster: &Cluster,
    ctx: &RequestContext,
    node: i32,
    request_data: Bytes,
    deadline: Instant,
) -> Asked {
    let Ok(envelope) = envelope::wrap(&ctx.identity, request_data) else { return Asked::Refused };
    let left = deadline.saturating_duration_since(Instant::now());
    let answer = cluster.controllers.call(node, Channel::Forwarded, VERSION, &envelope, left).await;
    match answer {
        Ok(EnvelopeResponse { error_code: 0, response_data: Some(data) }) => match framed(data) {
            Some(segment) => Asked::Answered(vec![segment]),
            None => Asked::Refused,
        },
        Ok(refused) if refused.error_code == ErrorCode::INVALID_REQUEST.0 => Asked::Refused,
        Ok(refused) if refused.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED.0 => {
            tracing::warn!(
                node,
                "the active controller rejects requests from this node: add this node's principal to super.users"
            );
            Asked::Refused
        }
        Ok(_) => Asked::Elsewhere,
        Err(error) => {
            tracing::debug!(node, %error, "a forwarded request was not answered");
            Asked::Elsewhere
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
