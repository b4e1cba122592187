//! OffsetForLeaderEpoch, versions 2 to 4: where a leader epoch ends in our log (KIP-101, KIP-279,
//! KIP-320).

use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use protocol::messages::offset_for_leader_epoch_response::{
    EpochEndOffset, OffsetForLeaderTopicResult,
};
use protocol::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use crate::partition::{Partitions, PartitionsView};
use crate::session::RequestContext;

pub(crate) async fn handle(
    replicas: &Partitions,
    _ctx: &RequestContext,
    request: OffsetForLeaderEpochRequest,
    _version: i16,
) -> OffsetForLeaderEpochResponse {
    let view = replicas.view();
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| {
            let found = find(&view, &topic.topic, requested);
            let (code, (leader_epoch, end_offset)) = match found {
                // The epoch is unknown.
                Ok(found) => (ErrorCode::NONE, found.unwrap_or((-1, -1))),
                Err(code) => (code, (-1, -1)),
            };
            EpochEndOffset {
                error_code: code.0,
                partition: requested.partition,
                leader_epoch,
                end_offset,
            }
        });
        let partitions = partitions.collect();
        OffsetForLeaderTopicResult { partitions, topic: topic.topic }
    });
    OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() }
}

fn find(
    view: &PartitionsView,
    topic: &str,
    requested: &OffsetForLeaderPartition,
) -> Result<Option<(i32, i64)>, ErrorCode> {
    let topic = view.by_name(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    let partition = topic.partition(requested.partition)?;
    partition.end_offset_for_epoch(requested.leader_epoch, requested.current_leader_epoch)
}
