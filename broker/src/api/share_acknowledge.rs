//! ShareAcknowledge, versions 1 and 2. Responds when the acknowledgements are durable.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::latest::ApiKey;
use protocol::messages::share_acknowledge_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeTopicResponse,
};
use protocol::messages::share_fetch_request::AcknowledgementBatch;
use protocol::messages::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use share::sessions::FINAL_EPOCH;

use super::share_request::ShareRequest;
use crate::context::Broker;
use crate::session::RequestContext;

/// The first version whose response has the lock duration (KIP-1222).
const RENEW_VERSION: i16 = 2;

pub(crate) async fn handle(
    broker: &Broker,
    ctx: &RequestContext,
    request: ShareAcknowledgeRequest,
    _version: i16,
) -> ShareAcknowledgeResponse {
    let response = acknowledge(broker, ctx, request).await;
    response.unwrap_or_else(|code| ShareAcknowledgeResponse {
        error_code: code.0,
        ..Default::default()
    })
}

async fn acknowledge(
    broker: &Broker,
    ctx: &RequestContext,
    request: ShareAcknowledgeRequest,
) -> Result<ShareAcknowledgeResponse, ErrorCode> {
    let mut call = ShareRequest::new(
        broker,
        ctx,
        ApiKey::ShareAcknowledge,
        request.group_id,
        request.member_id,
    )?;
    let session =
        broker.shares.sessions.lock().resume(&call.member, request.share_session_epoch)?;
    for topic in request.topics {
        for partition in topic.partitions {
            let batches =
                partition.acknowledgement_batches.into_iter().map(|batch| AcknowledgementBatch {
                    first_offset: batch.first_offset,
                    last_offset: batch.last_offset,
                    acknowledge_types: batch.acknowledge_types,
                });
            let id = (topic.topic_id, partition.partition_index);
            call.acknowledge(&session, id, &Vec::from_iter(batches), request.is_renew_ack);
        }
    }
    if request.share_session_epoch == FINAL_EPOCH {
        broker.shares.close_session(&session);
    }
    let mut topics = BTreeMap::<_, Vec<_>>::new();
    for (id @ (topic_id, partition_index), failure) in call.confirm().await {
        let mut data = PartitionData { partition_index, ..Default::default() };
        if let Some(failure) = failure {
            data.error_code = failure.code().0;
            data.error_message = Some(failure.to_string().into());
            if let Some((leader_id, leader_epoch)) = call.report(id, failure.code()) {
                data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
            }
        }
        topics.entry(topic_id).or_default().push(data);
    }
    let topics = topics
        .into_iter()
        .map(|(topic_id, partitions)| ShareAcknowledgeTopicResponse { topic_id, partitions });
    let nodes = call.hints.nodes().map(|node| NodeEndpoint {
        node_id: node.id,
        host: node.host.clone(),
        port: node.port.into(),
        rack: node.rack.clone(),
    });
    Ok(ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: if ctx.api_version >= RENEW_VERSION {
            call.lock_duration_ms()
        } else {
            0
        },
        responses: topics.collect(),
        node_endpoints: nodes.collect(),
        ..Default::default()
    })
}
