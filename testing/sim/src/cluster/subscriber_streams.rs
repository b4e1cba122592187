//! Subscribers as members of a streams group. Their application has one subtopology without state that reads the data, so a task is a
//! partition, and all that is checked of consumer groups holds for it. Their heartbeats are translated at the coordinator.

use groups::streams::StreamsHeartbeat;
use protocol::Uuid;
use protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use protocol::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, Topology};
use protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};

use super::DATA_TOPIC;

const SUBTOPOLOGY: &str = "0";

/// What Kafka Streams would send in the subscriber's stead.
pub(super) fn heartbeat(sent: ConsumerGroupHeartbeatRequest) -> StreamsHeartbeat {
    let subtopology = Subtopology {
        subtopology_id: SUBTOPOLOGY.into(),
        source_topics: vec![DATA_TOPIC.into()],
        ..Subtopology::default()
    };
    let topology = Topology { epoch: 0, subtopologies: vec![subtopology] };
    let owned = sent.topic_partitions.into_iter().flatten();
    let tasks =
        owned.map(|of| TaskIds { subtopology_id: SUBTOPOLOGY.into(), partitions: of.partitions });
    let request = StreamsGroupHeartbeatRequest {
        group_id: sent.group_id,
        process_id: Some(sent.member_id.clone()),
        member_id: sent.member_id,
        member_epoch: sent.member_epoch,
        rebalance_timeout_ms: sent.rebalance_timeout_ms,
        topology: (sent.member_epoch == 0).then_some(topology),
        active_tasks: Some(tasks.collect()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..StreamsGroupHeartbeatRequest::default()
    };
    StreamsHeartbeat { request, ..StreamsHeartbeat::default() }
}

/// The answer as the subscriber understands it; the data's topic has this id.
pub(super) fn answer(
    response: StreamsGroupHeartbeatResponse,
    topic_id: Uuid,
) -> ConsumerGroupHeartbeatResponse {
    let assignment = response.active_tasks.map(|tasks| Assignment {
        topic_partitions: tasks
            .into_iter()
            .map(|of| TopicPartitions { topic_id, partitions: of.partitions })
            .collect(),
    });
    ConsumerGroupHeartbeatResponse {
        error_code: response.error_code,
        member_epoch: response.member_epoch,
        assignment,
        ..ConsumerGroupHeartbeatResponse::default()
    }
}
