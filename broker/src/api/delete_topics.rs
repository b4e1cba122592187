//! DeleteTopics.

use protocol::messages::delete_topics_request::DeleteTopicState;
use protocol::messages::delete_topics_response::DeletableTopicResult;
use protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::{Str, Uuid};
use quorum::controller::{DeleteTopics, TopicRef};

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::session::RequestContext;

pub(crate) async fn handle(
    controller: &ControllerHandle,
    _ctx: &RequestContext,
    request: DeleteTopicsRequest,
    _version: i16,
) -> DeleteTopicsResponse {
    let topics: Vec<TopicRef> = request
        .topics
        .into_iter()
        .map(by_name_or_id)
        .chain(request.topic_names.into_iter().map(|name| TopicRef::Name(name.to_string())))
        .collect();
    let responses = match controller.submit(DeleteTopics { topics: topics.clone() }).await {
        Ok(outcomes) => topics
            .iter()
            .zip(outcomes)
            .map(|(requested, outcome)| match outcome {
                Ok((name, topic_id)) => DeletableTopicResult {
                    name: Some(Str::from(name)),
                    topic_id,
                    ..Default::default()
                },
                Err(error) => {
                    failed(requested, error.code().into(), Some(Str::from(error.to_string())))
                }
            })
            .collect(),
        Err(error) => {
            let (code, message) = submit_error_response(&error);
            topics.iter().map(|requested| failed(requested, code, message.clone())).collect()
        }
    };
    DeleteTopicsResponse { responses, ..Default::default() }
}

fn by_name_or_id(state: DeleteTopicState) -> TopicRef {
    match state.name {
        Some(name) => TopicRef::Name(name.to_string()),
        None => TopicRef::Id(state.topic_id),
    }
}

/// Builds an error result that identifies the topic as the client did.
fn failed(
    requested: &TopicRef,
    error_code: i16,
    error_message: Option<Str>,
) -> DeletableTopicResult {
    let (name, topic_id) = match requested {
        TopicRef::Name(name) => (Some(Str::from(name.clone())), Uuid::ZERO),
        TopicRef::Id(id) => (None, *id),
    };
    DeletableTopicResult { name, topic_id, error_code, error_message }
}
