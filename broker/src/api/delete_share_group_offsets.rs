//! DeleteShareGroupOffsets (KIP-932): deletes an empty share group's state for some topics.

use groups::share::{ShareError, StateRequest};
use protocol::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as ResponseTopic;
use protocol::messages::{DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse};
use protocol::{ErrorCode, Str, Uuid};

use crate::group::ShareGroups;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

const NO_OFFSETS: ShareError = ShareError::new(
    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
    "The group has no offsets for this topic.",
);

pub(crate) async fn handle(
    groups: &ShareGroups,
    images: &ImageCell,
    _ctx: &RequestContext,
    request: DeleteShareGroupOffsetsRequest,
    _version: i16,
) -> DeleteShareGroupOffsetsResponse {
    let image = images.load();
    let id_of = |name: &str| image.topic(name).map(|topic| topic.id);
    let ids = request.topics.iter().filter_map(|topic| id_of(&topic.topic_name)).collect();
    match groups.change_state(&request.group_id, StateRequest::DeleteOffsets(ids)).await {
        Ok(results) => {
            let responses = request.topics.into_iter().map(|topic| {
                let topic_name = topic.topic_name;
                match id_of(&topic_name).and_then(|id| results.deleted.get_key_value(&id)) {
                    Some((&topic_id, Ok(()))) => {
                        ResponseTopic { topic_name, topic_id, ..Default::default() }
                    }
                    Some((_, &Err(error))) => failed_topic(topic_name, error.into()),
                    None => failed_topic(topic_name, NO_OFFSETS),
                }
            });
            DeleteShareGroupOffsetsResponse { responses: responses.collect(), ..Default::default() }
        }
        Err(error) => DeleteShareGroupOffsetsResponse {
            error_code: error.code.0,
            error_message: Some(error.message.into()),
            ..Default::default()
        },
    }
}

pub(super) fn failed_topic(topic_name: Str, error: ShareError) -> ResponseTopic {
    ResponseTopic {
        topic_name,
        topic_id: Uuid::ZERO,
        error_code: error.code.0,
        error_message: Some(error.message.into()),
    }
}
