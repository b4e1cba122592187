//! StreamsGroupHeartbeat (KIP-1071): a member of a streams group joins, stays or leaves. The internal topics that its group misses are
//! created before it is answered.

use std::sync::Arc;
use std::time::Duration;

use groups::streams::{InternalTopic, Status, StreamsAnswer, StreamsHeartbeat};
use protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::streams_group_heartbeat_request::Topology;
use protocol::messages::{
    CreateTopicsRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use protocol::{ErrorCode, Str};
use quorum::controller::{MAX_PARTITIONS_PER_REQUEST, check_topic_name};

use super::metadata::by_default;
use crate::cluster::to_controller;
use crate::config::Configs;
use crate::context::{Broker, RequestContext};
use crate::internal_topics::is_internal;

/// How long a heartbeat waits for the controller; the next one tries again. The member's session runs meanwhile.
const CREATE_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) async fn handle(
    broker: &Arc<Broker>,
    ctx: &RequestContext,
    request: StreamsGroupHeartbeatRequest,
    _version: i16,
) -> StreamsGroupHeartbeatResponse {
    if !broker.groups.serves_streams_groups() {
        let why = "Streams groups need the feature streams.version=1, and streams in group.coordinator.rebalance.protocols.";
        return StreamsAnswer::refused(ErrorCode::UNSUPPORTED_VERSION, why).response;
    }
    if let Err(why) = request.topology.iter().try_for_each(check_names) {
        return StreamsAnswer::refused(ErrorCode::STREAMS_INVALID_TOPOLOGY, why).response;
    }
    let beat = StreamsHeartbeat {
        request,
        client_id: Str::copy(ctx.client_id.as_deref().unwrap_or_default()),
        client_host: Str::from(format!("/{}", ctx.identity.peer.ip())),
    };
    let StreamsAnswer { mut response, missing_topics } =
        broker.groups.streams_heartbeat(&beat).await;
    if !missing_topics.is_empty()
        && let Err(why) = create(broker, &missing_topics).await
    {
        let statuses = response.status.iter_mut().flatten();
        for status in statuses.filter(|of| of.status_code == Status::MissingInternalTopics as i8) {
            status.status_detail = format!("{} {why}", status.status_detail).into();
        }
    }
    response
}

/// Whether an application may use topics of the names in its topology.
fn check_names(topology: &Topology) -> Result<(), String> {
    for of in &topology.subtopologies {
        let internal = of.repartition_source_topics.iter().chain(&of.state_changelog_topics);
        let named = of.source_topics.iter().chain(&of.repartition_sink_topics);
        for name in named.chain(internal.map(|topic| &topic.name)) {
            check_topic_name(name).map_err(|why| format!("A topic of the topology: {why}"))?;
            if is_internal(name) {
                return Err(format!("A topology can't use the brokers' own topic {name}."));
            }
        }
    }
    Ok(())
}

/// The error says why the first topic was not created that was not.
async fn create(broker: &Arc<Broker>, missing: &[InternalTopic]) -> Result<(), String> {
    let (mut topics, mut partitions) = (Vec::new(), 0);
    // The next heartbeats create what is too much for one request.
    for topic in missing {
        partitions += usize::try_from(topic.partitions).unwrap_or(0);
        if partitions > MAX_PARTITIONS_PER_REQUEST && !topics.is_empty() {
            break;
        }
        topics.push(creatable(&broker.configs, topic));
    }
    let timeout_ms = CREATE_TIMEOUT.as_millis() as i32;
    let request = CreateTopicsRequest { topics, timeout_ms, ..Default::default() };
    let answer = to_controller::call(broker, &request, CREATE_TIMEOUT).await;
    let answer = answer.map_err(|error| format!("They are not created yet: {error}"))?;
    // Another member's heartbeat may have been faster.
    let are_there = [ErrorCode::NONE.0, ErrorCode::TOPIC_ALREADY_EXISTS.0];
    match answer.topics.into_iter().find(|topic| !are_there.contains(&topic.error_code)) {
        None => Ok(()),
        Some(topic) => {
            let why = topic.error_message.unwrap_or(ErrorCode(topic.error_code).message().into());
            Err(format!("Topic {} cannot be created: {why}", topic.name))
        }
    }
}

fn creatable(configs: &Configs, topic: &InternalTopic) -> CreatableTopic {
    let mut creatable = by_default(configs, &topic.name);
    creatable.num_partitions = topic.partitions;
    if topic.replication_factor > 0 {
        creatable.replication_factor = topic.replication_factor;
    }
    let own = topic.topic_configs.iter().cloned();
    creatable.configs =
        own.map(|of| CreatableTopicConfig { name: of.key, value: Some(of.value) }).collect();
    creatable
}
