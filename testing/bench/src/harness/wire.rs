//! A minimal blocking client for measurements that must exclude client delays.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::metadata_response::MetadataResponsePartition;
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{
    CreateTopicsRequest, IncrementalAlterConfigsRequest, ListOffsetsRequest, MetadataRequest,
    ProduceRequest,
};
use protocol::records::{BatchBuilder, Compression};
use protocol::{Request, Str, frame};

/// Versions that both brokers serve.
const CREATE_TOPICS_VERSION: i16 = 5;
const LIST_OFFSETS_VERSION: i16 = 5;
pub(crate) const PRODUCE_VERSION: i16 = 9;
pub(crate) const METADATA_VERSION: i16 = 9;
const ALTER_CONFIGS_VERSION: i16 = 1;
/// Kafka's config resource type for topics.
const TOPIC_RESOURCE: i8 = 2;
const TIMEOUT: Duration = Duration::from_secs(60);
const REQUEST_TIMEOUT_MS: i32 = 30_000;

#[derive(Debug)]
pub(crate) struct Wire(TcpStream);

impl Wire {
    pub(crate) fn connect(address: &str) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(stream))
    }

    pub(crate) fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response> {
        self.0.write_all(&frame::encode_request(1, Some("bench"), version, request)?)?;
        let mut length = [0; 4];
        self.0.read_exact(&mut length)?;
        let mut body = vec![0; u32::from_be_bytes(length) as usize];
        self.0.read_exact(&mut body)?;
        Ok(frame::decode_response::<R>(Bytes::from(body), version)?.1)
    }

    /// Creates a topic on `replicas`, the first being the leader. Returns the error code.
    pub(crate) fn create(&mut self, topic: &str, partitions: i32, replicas: &[i32]) -> Result<i16> {
        let broker_ids = replicas.to_vec();
        let assign = |partition_index| CreatableReplicaAssignment {
            partition_index,
            broker_ids: broker_ids.clone(),
        };
        let topic = CreatableTopic {
            name: Str::copy(topic),
            num_partitions: -1,
            replication_factor: -1,
            assignments: (0..partitions).map(assign).collect(),
            ..Default::default()
        };
        self.create_topic(topic)
    }

    /// Creates a topic with automatic placement. Returns the error code.
    pub(crate) fn create_anywhere(
        &mut self,
        topic: &str,
        partitions: i32,
        replicas: usize,
    ) -> Result<i16> {
        self.create_topic(CreatableTopic {
            name: Str::copy(topic),
            num_partitions: partitions,
            replication_factor: replicas as i16,
            ..Default::default()
        })
    }

    /// Creates a single-replica topic with custom configs. Returns the error code.
    pub(crate) fn create_with(
        &mut self,
        topic: &str,
        partitions: i32,
        settings: &[(&str, &str)],
    ) -> Result<i16> {
        let setting = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: Str::copy(name),
            value: Some(Str::copy(value)),
        };
        self.create_topic(CreatableTopic {
            name: Str::copy(topic),
            num_partitions: partitions,
            replication_factor: 1,
            configs: settings.iter().map(setting).collect(),
            ..Default::default()
        })
    }

    /// Returns the end offset of partition 0, or -1 if unknown.
    pub(crate) fn end_offset(&mut self, topic: &str) -> Result<i64> {
        let partitions = vec![ListOffsetsPartition { timestamp: -1, ..Default::default() }];
        let topics = vec![ListOffsetsTopic { name: Str::copy(topic), partitions }];
        let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
        let answer = self.call(LIST_OFFSETS_VERSION, &request)?;
        let partition = answer.topics.first().and_then(|topic| topic.partitions.first());
        Ok(partition.context("no partition in the answer")?.offset)
    }

    /// Sets a topic config. Returns the error code.
    pub(crate) fn set(&mut self, topic: &str, name: &str, value: &str) -> Result<i16> {
        let (name, value) = (Str::copy(name), Some(Str::copy(value)));
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: TOPIC_RESOURCE,
                resource_name: Str::copy(topic),
                configs: vec![AlterableConfig { name, value, ..Default::default() }],
            }],
            ..Default::default()
        };
        let answer = self.call(ALTER_CONFIGS_VERSION, &request)?;
        Ok(answer.responses.first().context("an answer without the topic")?.error_code)
    }

    fn create_topic(&mut self, topic: CreatableTopic) -> Result<i16> {
        let topics = vec![topic];
        let request = CreateTopicsRequest {
            topics,
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..CreateTopicsRequest::default()
        };
        let answer = self.call(CREATE_TOPICS_VERSION, &request)?;
        Ok(answer.topics.first().context("an answer without the topic")?.error_code)
    }

    /// Produces a record to each partition with acks=all. Returns the error codes.
    pub(crate) fn produce(&mut self, topic: &str, partitions: &[i32]) -> Result<Vec<(i32, i16)>> {
        self.produce_batch(topic, partitions, &one_batch(b"first")?)
    }

    /// Like `produce`, with a caller-supplied batch.
    pub(crate) fn produce_batch(
        &mut self,
        topic: &str,
        partitions: &[i32],
        batch: &Bytes,
    ) -> Result<Vec<(i32, i16)>> {
        let data =
            |index: &i32| PartitionProduceData { index: *index, records: Some(batch.clone()) };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: REQUEST_TIMEOUT_MS,
            topic_data: vec![TopicProduceData {
                name: Str::copy(topic),
                partition_data: partitions.iter().map(data).collect(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let answer = self.call(PRODUCE_VERSION, &request)?;
        let topic = answer.responses.first().context("an answer without the topic")?;
        Ok(topic.partition_responses.iter().map(|data| (data.index, data.error_code)).collect())
    }

    pub(crate) fn brokers(&mut self) -> Result<usize> {
        let request = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        Ok(self.call(METADATA_VERSION, &request)?.brokers.len())
    }

    pub(crate) fn partitions(&mut self, topic: &str) -> Result<Vec<MetadataResponsePartition>> {
        let name = Some(Str::copy(topic));
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic { name, ..Default::default() }]),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let answer = self.call(METADATA_VERSION, &request)?;
        Ok(answer.topics.into_iter().next().context("an answer without the topic")?.partitions)
    }
}

pub(crate) fn one_batch(value: &[u8]) -> Result<Bytes> {
    let now_ms = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?.as_millis();
    let mut batch = BatchBuilder::new(Compression::None);
    batch.append(now_ms as i64, None, Some(value), &[])?;
    Ok(batch.build()?)
}
