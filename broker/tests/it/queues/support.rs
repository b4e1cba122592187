//! A queue with one partition, and workers that send raw share requests.

use std::net::SocketAddr;

use client::{Client, ClientConfig, ConfigOp};
use protocol::messages::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use protocol::messages::share_fetch_response::PartitionData;
use protocol::messages::*;
use protocol::{ErrorCode, Str, Uuid};

use crate::archiving::eventually;
use crate::cluster_protocol::http;
use crate::support::{Conn, TestBroker};
use crate::wire::{batch, decode, produce_request};

/// The colon is also the separator of coordinator keys.
pub(crate) const GROUP: &str = "shop:workers";
pub(crate) const ACCEPT: i8 = 1;
pub(super) const RELEASE: i8 = 2;
pub(super) const REJECT: i8 = 3;
pub(super) const RENEW: i8 = 4;

pub(crate) const CONFIGS: [(&str, &str); 4] = [
    ("share.coordinator.state.topic.num.partitions", "1"),
    ("share.coordinator.write.timeout.ms", "60000"),
    ("group.share.min.record.lock.duration.ms", "1000"),
    ("log.retention.ms", "-1"),
];

/// Starts a broker with a queue on the topic `t`.
pub(crate) async fn start(configs: &[(&str, &str)]) -> (TestBroker, Queue) {
    let broker = TestBroker::start(&[&CONFIGS, configs].concat()).await;
    broker.create(&[("t", 1)]).await;
    let queue = Queue::open(broker.handle().addr(), "t").await;
    queue.initialize(1, 0).await;
    (broker, queue)
}

/// Waits until a metric of the group is at least `least`.
pub(super) async fn await_metric(broker: &TestBroker, name: &str, least: u64) {
    let series = format!("vltava_broker_share_{name}{{group=\"{GROUP}\"}} ");
    eventually(&series, async || {
        let text = http(broker.handle().admin_addr()?, "GET", "/metrics").await.1;
        let value = text.lines().find_map(|line| line.strip_prefix(&series))?;
        (value.parse::<u64>().ok()? >= least).then_some(())
    })
    .await;
}

pub(crate) struct Queue {
    pub(crate) addr: SocketAddr,
    pub(crate) topic_id: Uuid,
}

impl Queue {
    pub(crate) async fn open(addr: SocketAddr, topic: &str) -> Self {
        let topic_id = eventually("the topic exists", async || {
            let request = MetadataRequest { topics: None, ..Default::default() };
            let topics = Conn::connect(addr).await.call(&request, 12).await.topics;
            Some(topics.iter().find(|it| it.name.as_deref() == Some(topic))?.topic_id)
        });
        Self { addr, topic_id: topic_id.await }
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(ClientConfig::new(&self.addr.to_string()))
    }

    /// Sets the start offset, as the group coordinator does.
    pub(crate) async fn initialize(&self, state_epoch: i32, start_offset: i64) {
        use initialize_share_group_state_request::{InitializeStateData, PartitionData};
        let coordinator_keys = vec![format!("{GROUP}:{}:0", self.topic_id).into()];
        let find = FindCoordinatorRequest { key_type: 2, coordinator_keys, ..Default::default() };
        let partitions = vec![PartitionData { partition: 0, state_epoch, start_offset }];
        let topics = vec![InitializeStateData { topic_id: self.topic_id, partitions }];
        let request = InitializeShareGroupStateRequest { group_id: GROUP.into(), topics };
        eventually("the state is initialized", async || {
            let found = Conn::connect(self.addr).await.call(&find, 6).await.coordinators.remove(0);
            let addr = SocketAddr::new(self.addr.ip(), found.port.try_into().ok()?);
            let response = Conn::connect(addr).await.call(&request, 0).await;
            (response.results[0].partitions[0].error_code == 0).then_some(())
        })
        .await;
    }

    pub(crate) async fn configure(&self, key: &str, value: &str) {
        let changes = vec![(key.to_owned(), ConfigOp::Set(value.to_owned()))];
        self.client().admin().alter_group_configs(GROUP, changes).await.unwrap();
    }

    /// Writes one batch to `t`.
    pub(crate) async fn produce(&self, values: &[&str]) {
        let response =
            Conn::connect(self.addr).await.call(&produce_request("t", -1, batch(values)), 9).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }

    pub(crate) async fn worker(&self, member_id: &str) -> Worker {
        self.worker_on(Conn::connect(self.addr).await, member_id)
    }

    pub(super) fn worker_on(&self, conn: Conn, member_id: &str) -> Worker {
        let request = ShareFetchRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(Str::copy(member_id)),
            max_wait_ms: 20,
            min_bytes: 1,
            max_bytes: 50 << 20,
            max_records: 500,
            batch_size: 500,
            topics: vec![FetchTopic {
                topic_id: self.topic_id,
                partitions: vec![FetchPartition::default()],
            }],
            ..Default::default()
        };
        Worker { conn, request, version: 2 }
    }
}

pub(crate) struct Worker {
    pub(super) conn: Conn,
    /// The next fetch.
    pub(crate) request: ShareFetchRequest,
    pub(super) version: i16,
}

impl Worker {
    /// Fetches, and acknowledges pairs of offset and type. Returns `None` if the connection fails.
    pub(crate) async fn exchange(
        &mut self,
        acknowledgements: &[(i64, i8)],
    ) -> Option<ShareFetchResponse> {
        let mut request = self.request.clone();
        for &(offset, acknowledge_type) in acknowledgements {
            let batch = AcknowledgementBatch {
                first_offset: offset,
                last_offset: offset,
                acknowledge_types: vec![acknowledge_type],
            };
            request.topics[0].partitions[0].acknowledgement_batches.push(batch);
        }
        self.request.share_session_epoch += 1;
        self.conn.try_call(&request, self.version).await.ok()
    }

    pub(crate) async fn fetch(&mut self) -> PartitionData {
        partition_of(self.exchange(&[]).await.unwrap())
    }

    /// Waits for records, and returns their offsets and delivery counts.
    pub(crate) async fn receive(&mut self) -> Vec<(i64, i16)> {
        eventually("records arrive", async || {
            Some(deliveries(&self.fetch().await)).filter(|it| !it.is_empty())
        })
        .await
    }

    pub(crate) async fn acknowledge(
        &mut self,
        first_offset: i64,
        last_offset: i64,
        types: &[i8],
    ) -> Result<(), ErrorCode> {
        use share_acknowledge_request::{
            AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
        };
        let acknowledgement_batches = vec![AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types: types.into(),
        }];
        let partitions = vec![AcknowledgePartition { partition_index: 0, acknowledgement_batches }];
        let request = ShareAcknowledgeRequest {
            group_id: self.request.group_id.clone(),
            member_id: self.request.member_id.clone(),
            share_session_epoch: self.request.share_session_epoch,
            is_renew_ack: self.version > 1 && types.contains(&RENEW),
            topics: vec![AcknowledgeTopic {
                topic_id: self.request.topics[0].topic_id,
                partitions,
            }],
        };
        self.request.share_session_epoch += 1;
        let response = self.conn.call(&request, self.version).await;
        ErrorCode(response.error_code).ok()?;
        ErrorCode(response.responses[0].partitions[0].error_code).ok()
    }
}

pub(crate) fn partition_of(mut response: ShareFetchResponse) -> PartitionData {
    assert_eq!(ErrorCode(response.error_code), ErrorCode::NONE);
    response.responses.pop().and_then(|mut topic| topic.partitions.pop()).unwrap_or_default()
}

/// Returns the acquired offsets and their delivery counts, and checks that each has a record.
pub(crate) fn deliveries(data: &PartitionData) -> Vec<(i64, i16)> {
    let records = decode(&data.records);
    let mut deliveries = Vec::new();
    for range in &data.acquired_records {
        for offset in range.first_offset..=range.last_offset {
            assert!(records.iter().any(|record| record.offset == offset), "{offset} is missing");
            deliveries.push((offset, range.delivery_count));
        }
    }
    deliveries
}
