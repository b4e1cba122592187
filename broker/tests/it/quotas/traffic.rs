//! Byte rate, request time and connection quotas.

use health::node::Cause;
use protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{FetchRequest, FetchResponse, MetadataRequest, ProduceRequest};
use protocol::records::{BatchBuilder, Compression};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use super::{ANONYMOUS, TIMEOUT, WINDOWS, call, call_on, set};
use crate::monitoring::expect_finding;
use crate::queues::support as queues;
use crate::support::TestBroker;

/// Builds a request that a quota of one byte per second admits once.
pub(super) fn produce(acks: i16) -> ProduceRequest {
    let mut batch = BatchBuilder::new(Compression::None);
    batch.append(0, None, Some(&[0; 3000]), &[]).unwrap();
    let data = PartitionProduceData { index: 0, records: Some(batch.build().unwrap()) };
    let topic =
        TopicProduceData { name: "t".into(), partition_data: vec![data], ..Default::default() };
    ProduceRequest { acks, timeout_ms: 10_000, topic_data: vec![topic], ..Default::default() }
}

fn fetch(fetch_offset: i64) -> FetchRequest {
    let partition =
        FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() };
    let topic = FetchTopic { topic: "t".into(), partitions: vec![partition], ..Default::default() };
    FetchRequest { topics: vec![topic], ..Default::default() }
}

fn bytes(response: &FetchResponse) -> usize {
    response.responses.iter().flat_map(|topic| &topic.partitions).map(|p| p.records.len()).sum()
}

async fn start() -> TestBroker {
    let broker = TestBroker::start(&WINDOWS).await;
    broker.create(&[("t", 1)]).await;
    broker
}

#[tokio::test]
async fn health_report_names_a_throttled_principal() {
    let broker = start().await;
    set(&broker, ANONYMOUS, "producer_byte_rate", Some(1.0)).await;
    let mut conn = broker.connect().await;
    conn.send(&produce(0), 9).await;
    assert!(call_on(&mut conn, &produce(1), 9).await.throttle_time_ms > 0);
    expect_finding(&mut broker.connect().await, Cause::ThrottledClient, "User:ANONYMOUS").await;
}

#[tokio::test]
async fn producer_above_quota_is_served_and_throttled() {
    let broker = start().await;
    set(&broker, ("client-id", Some("another")), "producer_byte_rate", Some(1.0)).await;
    for _ in 0..2 {
        assert_eq!(call(&broker, &produce(1), 9).await.throttle_time_ms, 0);
    }
    set(&broker, ("client-id", None), "producer_byte_rate", Some(1.0)).await;
    let mut conn = broker.connect().await;
    conn.send(&produce(0), 9).await;
    assert!(call_on(&mut conn, &produce(-1), 9).await.throttle_time_ms > 0);
    let throttled = call(&broker, &produce(1), 3).await;
    assert!(throttled.throttle_time_ms > 0);
    assert_eq!(throttled.responses[0].partition_responses[0].base_offset, 4);
    set(&broker, ("client-id", None), "producer_byte_rate", None).await;
    assert_eq!(call(&broker, &produce(1), 9).await.throttle_time_ms, 0);
}

#[tokio::test]
async fn throttled_fetch_gets_no_records_and_is_not_charged() {
    let broker = start().await;
    for _ in 0..2 {
        call(&broker, &produce(-1), 9).await;
    }
    set(&broker, ANONYMOUS, "consumer_byte_rate", Some(1.0)).await;
    let first = call(&broker, &fetch(0), 12).await;
    assert_eq!(first.throttle_time_ms, 0);
    assert!((3000..=3600).contains(&bytes(&first)), "{}", bytes(&first));
    for _ in 0..3 {
        let throttled = call(&broker, &fetch(1), 12).await;
        assert!(throttled.throttle_time_ms > 0 && throttled.responses.is_empty());
    }
    // Enough for two batches, unless the throttled fetches were counted.
    set(&broker, ANONYMOUS, "consumer_byte_rate", Some(2.0)).await;
    let second = call(&broker, &fetch(1), 12).await;
    assert!(second.throttle_time_ms == 0 && bytes(&second) > 3000);
}

#[tokio::test]
async fn request_quota_throttles_for_at_most_one_window() {
    let broker = start().await;
    call(&broker, &produce(-1), 9).await;
    set(&broker, ANONYMOUS, "request_percentage", Some(1e-15)).await;
    let metadata = call(&broker, &MetadataRequest::default(), 12).await;
    assert_eq!((metadata.throttle_time_ms, metadata.brokers.len()), (3_600_000, 1));
    let fetched = call(&broker, &fetch(0), 12).await;
    assert_eq!((fetched.throttle_time_ms, bytes(&fetched)), (3_600_000, 0));
}

#[tokio::test]
async fn closes_connections_above_ip_quota() {
    let broker = TestBroker::start(&[("quota.window.num", "1")]).await;
    set(&broker, ("ip", Some("127.0.0.1")), "connection_creation_rate", Some(1.0)).await;
    let mut ends = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let mut stream = TcpStream::connect(("127.0.0.1", broker.port())).await.unwrap();
        ends.spawn(async move { stream.read(&mut [0]).await.unwrap() });
    }
    let read = tokio::time::timeout(TIMEOUT, ends.join_next()).await.unwrap();
    assert_eq!(read.unwrap().unwrap(), 0);
}

#[tokio::test]
async fn throttled_share_fetch_keeps_its_records() {
    let (broker, queue) = queues::start(&WINDOWS).await;
    queue.produce(&[&"x".repeat(9_000)]).await;
    set(&broker, ANONYMOUS, "consumer_byte_rate", Some(1.0)).await;
    let mut worker = queue.worker("a").await;
    worker.request.max_wait_ms = 60_000;
    let response = worker.exchange(&[]).await.unwrap();
    assert!(response.throttle_time_ms > 0);
    assert_eq!(queues::deliveries(&queues::partition_of(response)), [(0, 1)]);
}
