//! Supporting APIs: discovery and topic management.

use std::sync::Arc;

use anyhow::{Result, bail};
use bytes::Bytes;
use protocol::messages::api_versions_response::ApiVersion;
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::create_topics_response::CreatableTopicResult;
use protocol::messages::delete_topics_response::DeletableTopicResult;
use protocol::messages::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::messages::*;
use protocol::{ErrorCode, Segment, Str};

use crate::Floor;
use crate::connection::RequestContext;
use crate::log::Log;

/// The only broker.
const NODE_ID: i32 = 1;

/// Supported APIs, limited to versions that identify topics by name.
const SERVED: [(ApiKey, i16, i16); 8] = [
    (ApiKey::Produce, 9, 9),
    (ApiKey::Fetch, 12, 12),
    (ApiKey::ListOffsets, 7, 7),
    (ApiKey::Metadata, 9, 9),
    (ApiKey::DeleteTopics, 5, 5),
    (ApiKey::ApiVersions, 0, 3),
    (ApiKey::CreateTopics, 5, 5),
    (ApiKey::InitProducerId, 4, 4),
];

impl Floor {
    pub(crate) fn handle(&self, request: Bytes) -> Result<Vec<Segment>> {
        let (key, ctx) = RequestContext::new(request)?;
        let version = ctx.header.api_version;
        let is_served = |(served, min, max): &(ApiKey, i16, i16)| {
            *served == key && (*min..=*max).contains(&version)
        };
        if !SERVED.iter().any(is_served) {
            if key == ApiKey::ApiVersions {
                // The client retries with a supported version.
                return ctx.reply(key, 0, &versions(ErrorCode::UNSUPPORTED_VERSION));
            }
            bail!("{key:?} {version} is not served");
        }
        match key {
            ApiKey::Produce => ctx.with(|request| self.produce(request)),
            ApiKey::Fetch => ctx.with(|request| self.fetch(request)),
            ApiKey::ApiVersions => ctx.reply(key, version, &versions(ErrorCode::NONE)),
            ApiKey::Metadata => ctx.with(|request| Ok(self.metadata(request))),
            ApiKey::CreateTopics => ctx.with(|request| self.create_topics(request)),
            ApiKey::ListOffsets => ctx.with(|request| Ok(self.list_offsets(request))),
            ApiKey::InitProducerId => ctx.with(|_: InitProducerIdRequest| {
                Ok(InitProducerIdResponse { producer_id: 1, ..Default::default() })
            }),
            ApiKey::DeleteTopics => ctx.with(|request| self.delete_topics(request)),
            _ => bail!("{key:?} is not served"),
        }
    }

    fn metadata(&self, request: MetadataRequest) -> MetadataResponse {
        let names: Vec<Str> = match request.topics {
            Some(topics) => topics.into_iter().filter_map(|topic| topic.name).collect(),
            None => self.topics.lock().keys().cloned().collect(),
        };
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: NODE_ID,
            leader_epoch: -1,
            replica_nodes: vec![NODE_ID],
            isr_nodes: vec![NODE_ID],
            ..Default::default()
        };
        let topic = |name: Str| {
            let count = self.topic(&name).map(|logs| logs.len() as i32);
            let missing = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            MetadataResponseTopic {
                error_code: count.map_or(missing, |_| ErrorCode::NONE).into(),
                name: Some(name),
                partitions: (0..count.unwrap_or(0)).map(partition).collect(),
                ..Default::default()
            }
        };
        MetadataResponse {
            brokers: vec![MetadataResponseBroker {
                node_id: NODE_ID,
                host: Str::copy(&self.address.ip().to_string()),
                port: self.address.port().into(),
                rack: None,
            }],
            controller_id: NODE_ID,
            topics: names.into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    fn create_topics(&self, request: CreateTopicsRequest) -> Result<CreateTopicsResponse> {
        let create = |topic: CreatableTopic| -> Result<CreatableTopicResult> {
            let topics = &mut *self.topics.lock();
            let count = topic.num_partitions;
            let name = Str::copy(&topic.name);
            let mut error = ErrorCode::TOPIC_ALREADY_EXISTS;
            if !topics.contains_key(&name) {
                let path = |index| self.data_dir.join(format!("{name}-{index}.log"));
                let logs: Result<Vec<Log>> = (0..count).map(|i| Log::create(&path(i))).collect();
                topics.insert(name.clone(), Arc::new(logs?));
                error = ErrorCode::NONE;
            }
            Ok(CreatableTopicResult {
                name,
                error_code: error.into(),
                num_partitions: count,
                replication_factor: 1,
                ..Default::default()
            })
        };
        let topics: Result<Vec<_>> = request.topics.into_iter().map(create).collect();
        Ok(CreateTopicsResponse { topics: topics?, ..Default::default() })
    }

    fn list_offsets(&self, request: ListOffsetsRequest) -> ListOffsetsResponse {
        /// Kafka's sentinel for the earliest offset. Any other value is treated as latest.
        const EARLIEST: i64 = -2;
        let topics = request.topics.into_iter().map(|topic| {
            let logs = self.topic(&topic.name);
            let partitions = topic.partitions.into_iter().map(|requested| {
                let log =
                    logs.as_ref().and_then(|logs| logs.get(requested.partition_index as usize));
                let end = log.map_or(0, Log::end_offset);
                ListOffsetsPartitionResponse {
                    partition_index: requested.partition_index,
                    timestamp: -1,
                    offset: if requested.timestamp == EARLIEST { 0 } else { end },
                    leader_epoch: -1,
                    ..Default::default()
                }
            });
            ListOffsetsTopicResponse { partitions: partitions.collect(), name: topic.name }
        });
        ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
    }

    fn delete_topics(&self, request: DeleteTopicsRequest) -> Result<DeleteTopicsResponse> {
        let mut responses = Vec::new();
        for name in request.topic_names {
            let partitions = self.topics.lock().remove(&name).map_or(0, |logs| logs.len());
            for index in 0..partitions {
                std::fs::remove_file(self.data_dir.join(format!("{name}-{index}.log")))?;
            }
            responses.push(DeletableTopicResult { name: Some(name), ..Default::default() });
        }
        Ok(DeleteTopicsResponse { responses, ..Default::default() })
    }
}

fn versions(error: ErrorCode) -> ApiVersionsResponse {
    let served = |(key, min_version, max_version): (ApiKey, i16, i16)| ApiVersion {
        api_key: key.into(),
        min_version,
        max_version,
    };
    let api_keys = SERVED.into_iter().map(served).collect();
    ApiVersionsResponse { error_code: error.into(), api_keys, ..Default::default() }
}
