//! A transaction across three brokers whose coordinator is killed.

use std::time::Duration;

use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{ListOffsetsRequest, MetadataRequest, ProduceRequest};
use protocol::records::{BatchBuilder, Compression};

use super::*;
use crate::offsets_topic::create;
use crate::test_cluster::Cluster;

/// Timeout that only a hung test reaches.
const TIMEOUT: Duration = Duration::from_secs(120);
const TOPICS: [&str; 3] = ["t0", "t1", "t2"];
const READ_COMMITTED: i8 = 1;

/// A client's view of the cluster.
struct Brokers {
    cluster: Cluster,
    /// A broker that stays alive.
    contact: usize,
}

impl Brokers {
    async fn connect(&self, broker: i32) -> Conn {
        Conn::connect(self.cluster.addrs[broker as usize]).await
    }

    async fn connect_any(&self) -> Conn {
        Conn::connect(self.cluster.addrs[self.contact]).await
    }

    /// Returns the coordinator of transactional id `a`.
    async fn coordinator(&self) -> usize {
        let request = FindCoordinatorRequest { key: "a".into(), key_type: 1, ..Default::default() };
        loop {
            let found = self.connect_any().await.call(&request, 3).await;
            match usize::try_from(found.node_id) {
                Ok(broker) if self.cluster.brokers[broker].is_some() => return broker,
                _ => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    }

    /// Connects to the leader of a single-partition topic.
    async fn leader(&self, topic: &str) -> Conn {
        let topic = MetadataRequestTopic { name: Some(Str::copy(topic)), ..Default::default() };
        let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
        loop {
            let response = self.connect_any().await.call(&request, 12).await;
            let leader = response.topics[0].partitions[0].leader_id;
            if leader >= 0 && self.cluster.brokers[leader as usize].is_some() {
                return self.connect(leader).await;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Produces a transactional record to each topic, implicitly adding it (KIP-890).
    async fn produce(&self, producer: Producer) {
        for topic in TOPICS {
            while self.produce_to(topic, producer).await != ErrorCode::NONE {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    }

    async fn produce_to(&self, topic: &str, (id, epoch): Producer) -> ErrorCode {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.append(0, None, Some(b"value"), &[]).unwrap();
        batch.set_producer(id, epoch, 0);
        batch.set_transactional(true);
        let data = PartitionProduceData { index: 0, records: Some(batch.build().unwrap()) };
        let request = ProduceRequest {
            transactional_id: Some("a".into()),
            acks: -1,
            timeout_ms: 10_000,
            topic_data: vec![TopicProduceData {
                name: Str::copy(topic),
                partition_data: vec![data],
                ..Default::default()
            }],
        };
        let response = self.leader(topic).await.call(&request, 12).await;
        let code = ErrorCode(response.responses[0].partition_responses[0].error_code);
        assert!(code == ErrorCode::NONE || code.is_retriable(), "{}", code.name());
        code
    }

    /// Returns the last stable offset.
    async fn stable(&self, topic: &str) -> i64 {
        let partition = ListOffsetsPartition { timestamp: -1, ..Default::default() };
        let item = ListOffsetsTopic { name: Str::copy(topic), partitions: vec![partition] };
        let request = ListOffsetsRequest {
            isolation_level: READ_COMMITTED,
            topics: vec![item],
            ..Default::default()
        };
        self.leader(topic).await.call(&request, 7).await.topics[0].partitions[0].offset
    }

    async fn wait_until_all_stable(&self, offset: i64) {
        for topic in TOPICS {
            while self.stable(topic).await != offset {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_completes_after_coordinator_is_killed() {
    tokio::time::timeout(TIMEOUT, completes_on_all_partitions()).await.expect("timed out");
}

async fn completes_on_all_partitions() {
    let mut brokers = Brokers { cluster: Cluster::start(3).await, contact: 0 };
    let mut conn = brokers.connect_any().await;
    for topic in TOPICS {
        create(&mut conn, topic, 3).await;
    }
    let first = brokers.coordinator().await;
    let mut conn = brokers.connect(first as i32).await;
    let producer = init(&mut conn, "a").await;
    brokers.produce(producer).await;
    brokers.wait_until_all_stable(0).await;
    let next = end(&mut conn, ("a", producer), true, 5).await.unwrap();
    // The record and the marker.
    brokers.wait_until_all_stable(2).await;

    brokers.produce(next).await;
    brokers.contact = (first + 1) % 3;
    brokers.cluster.kill(first).await;
    let last = loop {
        let mut conn = brokers.connect(brokers.coordinator().await as i32).await;
        match end(&mut conn, ("a", next), true, 5).await {
            Ok(last) => break last,
            Err(error) => assert!(error.is_retriable(), "{}", error.name()),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    assert_eq!(last, (next.0, next.1 + 1));
    brokers.wait_until_all_stable(4).await;
    brokers.cluster.end().await;
}

/// The producer has no coordinator to rediscover.
#[tokio::test(flavor = "multi_thread")]
async fn init_producer_id_is_retriable_without_controller() {
    let mut cluster = Cluster::start(3).await;
    for broker in [1, 2] {
        cluster.kill(broker).await;
    }
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    let request = InitProducerIdRequest { transactional_id: None, ..init_request("", (-1, -1)) };
    let response = conn.call(&request, 5).await;
    assert_eq!(ErrorCode(response.error_code), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    cluster.end().await;
}
