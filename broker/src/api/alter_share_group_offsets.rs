//! AlterShareGroupOffsets (KIP-932): resets the start offsets of an empty share group.

use std::collections::BTreeMap;

use groups::share::StateRequest;
use protocol::messages::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic as RequestTopic;
use protocol::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as ResponsePartition,
    AlterShareGroupOffsetsResponseTopic as ResponseTopic,
};
use protocol::messages::{AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse};
use protocol::{ErrorCode, Uuid};

use crate::group::ShareGroups;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    groups: &ShareGroups,
    images: &ImageCell,
    _ctx: &RequestContext,
    request: AlterShareGroupOffsetsRequest,
    _version: i16,
) -> AlterShareGroupOffsetsResponse {
    let image = images.load();
    let mut offsets = BTreeMap::new();
    for requested in &request.topics {
        let Some(topic) = image.topic(&requested.topic_name) else { continue };
        let partitions = requested.partitions.iter();
        let known = partitions.filter(|it| topic.partition(it.partition_index).is_some());
        offsets.extend(known.map(|it| ((topic.id, it.partition_index), it.start_offset)));
    }
    match groups.change_state(&request.group_id, StateRequest::ResetOffsets(offsets)).await {
        Ok(results) => {
            let unknown = Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            let responses = request.topics.iter().map(|topic| {
                let id = image.topic(&topic.topic_name).map_or(Uuid::ZERO, |topic| topic.id);
                let result = |index| *results.initialized.get(&(id, index)).unwrap_or(&unknown);
                topic_response(topic, id, result)
            });
            AlterShareGroupOffsetsResponse { responses: responses.collect(), ..Default::default() }
        }
        Err(error) => AlterShareGroupOffsetsResponse {
            error_code: error.code.0,
            error_message: Some(error.message.into()),
            ..Default::default()
        },
    }
}

pub(super) fn topic_response(
    topic: &RequestTopic,
    topic_id: Uuid,
    result: impl Fn(i32) -> Result<(), ErrorCode>,
) -> ResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| {
        let error = result(partition.partition_index).err();
        ResponsePartition {
            partition_index: partition.partition_index,
            error_code: error.unwrap_or(ErrorCode::NONE).0,
            error_message: error.map(|error| error.message().into()),
        }
    });
    ResponseTopic {
        topic_name: topic.topic_name.clone(),
        topic_id,
        partitions: partitions.collect(),
    }
}
