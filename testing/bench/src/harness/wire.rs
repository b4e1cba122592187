//! A minimal blocking client for measurements that must exclude client delays.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::metadata_response::MetadataResponsePartition;
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{
    CreateTopicsRequest, DeleteTopicsRequest, DescribeQuorumRequest, FetchRequest, MetadataRequest,
    ProduceRequest,
};
use protocol::records::{BatchBuilder, Compression, batches};
use protocol::{Request, Str, frame};

// Versions that all brokers under test support.
const CREATE_TOPICS_VERSION: i16 = 5;
const DELETE_TOPICS_VERSION: i16 = 5;
const DESCRIBE_QUORUM_VERSION: i16 = 2;
const FETCH_VERSION: i16 = 12;
const METADATA_VERSION: i16 = 9;
const PRODUCE_VERSION: i16 = 9;

const TIMEOUT: Duration = Duration::from_secs(60);
const REQUEST_TIMEOUT_MS: i32 = 30_000;
// The defaults of Kafka's consumer.
const FETCH_MAX_WAIT_MS: i32 = 500;
const MAX_PARTITION_FETCH_BYTES: i32 = 1 << 20;

#[derive(Debug)]
pub(crate) struct Wire(TcpStream);

impl Wire {
    pub(crate) fn connect(address: &str) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(stream))
    }

    fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response> {
        self.0.write_all(&frame::encode_request(1, Some("bench"), version, request)?)?;
        let mut length = [0; 4];
        self.0.read_exact(&mut length)?;
        let mut body = vec![0; u32::from_be_bytes(length) as usize];
        self.0.read_exact(&mut body)?;
        Ok(frame::decode_response::<R>(Bytes::from(body), version)?.1)
    }

    /// Creates a topic with the cluster's default replication factor.
    pub(crate) fn create_topic(&mut self, topic: &str, partitions: i32) -> Result<()> {
        let topics = vec![CreatableTopic {
            name: Str::copy(topic),
            num_partitions: partitions,
            replication_factor: -1,
            ..Default::default()
        }];
        let request =
            CreateTopicsRequest { topics, timeout_ms: REQUEST_TIMEOUT_MS, ..Default::default() };
        for result in self.call(CREATE_TOPICS_VERSION, &request)?.topics {
            ensure!(result.error_code == 0, "failed to create a topic: {result:?}");
        }
        Ok(())
    }

    pub(crate) fn delete_topic(&mut self, topic: &str) -> Result<()> {
        let request = DeleteTopicsRequest {
            topic_names: vec![Str::copy(topic)],
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..Default::default()
        };
        for result in self.call(DELETE_TOPICS_VERSION, &request)?.responses {
            ensure!(result.error_code == 0, "failed to delete a topic: {result:?}");
        }
        Ok(())
    }

    /// Produces a record to each partition with acks=all, and returns those that acknowledged it.
    pub(crate) fn produce(&mut self, topic: &str, partitions: &[i32]) -> Result<Vec<i32>> {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.append(UNIX_EPOCH.elapsed()?.as_millis() as i64, None, Some(b"probe"), &[])?;
        let batch = batch.build()?;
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
        let topics = self.call(PRODUCE_VERSION, &request)?.responses;
        let results = topics.iter().flat_map(|topic| &topic.partition_responses);
        Ok(results.filter(|result| result.error_code == 0).map(|result| result.index).collect())
    }

    /// Fetches from `offset` and verifies the checksums. Returns the offsets that remain to be read.
    pub(crate) fn fetch(&mut self, topic: &str, partition: i32, offset: i64) -> Result<Range<i64>> {
        let partitions = vec![FetchPartition {
            partition,
            fetch_offset: offset,
            partition_max_bytes: MAX_PARTITION_FETCH_BYTES,
            ..Default::default()
        }];
        let request = FetchRequest {
            max_wait_ms: FETCH_MAX_WAIT_MS,
            min_bytes: 1,
            topics: vec![FetchTopic { topic: Str::copy(topic), partitions, ..Default::default() }],
            ..Default::default()
        };
        let topics = self.call(FETCH_VERSION, &request)?.responses;
        let result = topics.into_iter().flat_map(|topic| topic.partitions).next();
        let result = result.context("the response has no partition")?;
        ensure!(result.error_code == 0, "failed to fetch: error {}", result.error_code);
        let mut next = offset;
        for batch in batches(result.records.as_bytes().cloned().unwrap_or_default()) {
            let batch = batch?;
            batch.verify_crc()?;
            ensure!(batch.header().base_offset == next, "offset {next} is missing");
            next = batch.header().next_offset();
        }
        Ok(next..result.high_watermark)
    }

    pub(crate) fn active_controller(&mut self) -> Result<i32> {
        let topics = vec![TopicData {
            topic_name: Str::from("__cluster_metadata"),
            partitions: vec![PartitionData { partition_index: 0 }],
        }];
        let response = self.call(DESCRIBE_QUORUM_VERSION, &DescribeQuorumRequest { topics })?;
        let partition = response.topics.first().and_then(|topic| topic.partitions.first());
        Ok(partition.context("the response has no quorum")?.leader_id)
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
        let response = self.call(METADATA_VERSION, &request)?;
        Ok(response.topics.into_iter().next().context("the response has no topic")?.partitions)
    }
}
