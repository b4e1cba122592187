//! The offsets topic: creation, fixed settings, and availability while brokers are offline.

use std::time::Duration;

use protocol::messages::create_partitions_request::CreatePartitionsTopic;
use protocol::messages::create_topics_request::CreatableTopic;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, FindCoordinatorRequest, FindCoordinatorResponse,
    MetadataRequest, OffsetFetchRequest,
};
use protocol::{ErrorCode, Str};

use crate::groups::{commit, commit_code, fetched, find};
use crate::support::{Conn, TestBroker};
use crate::test_cluster::Cluster;

const TOPIC: &str = "__consumer_offsets";
/// Timeout that only a hung test reaches.
const TIMEOUT: Duration = Duration::from_secs(60);

async fn coordinator(conn: &mut Conn) -> FindCoordinatorResponse {
    let request = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    conn.call(&request, 3).await
}

/// Returns the replica count of each partition.
async fn replicas(conn: &mut Conn, topic: &str) -> Vec<usize> {
    let topic = MetadataRequestTopic { name: Some(Str::copy(topic)), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
    let response = conn.call(&request, 12).await;
    response.topics[0].partitions.iter().map(|partition| partition.replica_nodes.len()).collect()
}

pub(crate) async fn create(conn: &mut Conn, name: &str, replication_factor: i16) {
    let name = Str::copy(name);
    let topic =
        CreatableTopic { name, num_partitions: 1, replication_factor, ..Default::default() };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    let response = conn.call(&request, 7).await;
    assert_eq!(ErrorCode(response.topics[0].error_code), ErrorCode::NONE, "{response:?}");
}

#[tokio::test]
async fn finds_offsets_regardless_of_requested_partition_count() {
    let mut broker = TestBroker::start(&[]).await;
    broker.create(&[("t", 1)]).await;
    let mut conn = find(&broker, "g").await;
    assert_eq!(commit_code(&mut conn, &commit("g", None, "t", 7), 9).await, ErrorCode::NONE);
    let topic = CreatePartitionsTopic { name: TOPIC.into(), count: 9, assignments: None };
    let request = CreatePartitionsRequest { topics: vec![topic], ..Default::default() };
    let rejected = conn.call(&request, 3).await.results.remove(0);
    assert_eq!(ErrorCode(rejected.error_code), ErrorCode::INVALID_PARTITIONS);
    let message = rejected.error_message.unwrap();
    assert!(message.contains("cannot be changed"), "{message}");

    broker.set("offsets.topic.num.partitions", "9");
    broker.restart().await;
    let mut conn = find(&broker, "g").await;
    assert_eq!(fetched(&mut conn, "g", "t").await.0, 7);
    assert_eq!(replicas(&mut conn, TOPIC).await, [1; 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_wait_for_brokers_that_have_not_started() {
    tokio::time::timeout(TIMEOUT, finds_coordinator_once_all_brokers_start())
        .await
        .expect("no coordinator was found");
}

async fn finds_coordinator_once_all_brokers_start() {
    let mut cluster = Cluster::start_some(3, 2).await;
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    let rejected = coordinator(&mut conn).await;
    assert_eq!(ErrorCode(rejected.error_code), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    let message = rejected.error_message.unwrap();
    assert!(message.contains("only 2 broker(s) are registered"), "{message}");
    cluster.restart(2).await;
    loop {
        match ErrorCode(coordinator(&mut conn).await.error_code) {
            ErrorCode::NONE => break,
            ErrorCode::COORDINATOR_NOT_AVAILABLE => tokio::task::yield_now().await,
            error => panic!("{}", error.name()),
        }
    }
    assert_eq!(replicas(&mut conn, TOPIC).await, [3; 3]);
    cluster.end().await;
}

/// Returns the committed offset of group `g`.
async fn fetch(conn: &mut Conn, topic: &str) -> Result<i64, ErrorCode> {
    let topic = OffsetFetchRequestTopic { name: Str::copy(topic), partition_indexes: vec![0] };
    let request = OffsetFetchRequest {
        group_id: "g".into(),
        topics: Some(vec![topic]),
        ..Default::default()
    };
    let response = conn.call(&request, 7).await;
    ErrorCode(response.error_code).ok()?;
    Ok(response.topics[0].partitions[0].committed_offset)
}

#[tokio::test(flavor = "multi_thread")]
async fn serves_offsets_when_isr_is_below_minimum() {
    tokio::time::timeout(TIMEOUT, reads_from_one_of_two_replicas())
        .await
        .expect("offsets are not read");
}

async fn reads_from_one_of_two_replicas() {
    let mut cluster = Cluster::start(3).await;
    let mut conn = Conn::connect(cluster.addrs[0]).await;
    // Commits require both replicas, so losing one blocks them.
    create(&mut conn, TOPIC, 2).await;
    for topic in ["t", "u"] {
        create(&mut conn, topic, 3).await;
    }
    let first = coordinator(&mut conn).await.node_id as usize;
    let mut conn = Conn::connect(cluster.addrs[first]).await;
    for (topic, offset) in [("t", 7), ("u", 8)] {
        while commit_code(&mut conn, &commit("g", None, topic, offset), 9).await != ErrorCode::NONE
        {
            tokio::task::yield_now().await;
        }
    }
    cluster.kill(first).await;
    let mut survivor = Conn::connect(cluster.addrs[(first + 1) % 3]).await;
    let second = loop {
        let found = coordinator(&mut survivor).await;
        match ErrorCode(found.error_code) {
            ErrorCode::NONE if found.node_id != first as i32 => break found.node_id as usize,
            _ => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    };
    let mut conn = Conn::connect(cluster.addrs[second]).await;
    while fetch(&mut conn, "t").await != Ok(7) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let rejected = commit_code(&mut conn, &commit("g", None, "t", 9), 9).await;
    let retriable = [ErrorCode::COORDINATOR_NOT_AVAILABLE, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS];
    assert!(retriable.contains(&rejected), "{}", rejected.name());

    cluster.restart(first).await;
    while commit_code(&mut conn, &commit("g", None, "t", 9), 9).await != ErrorCode::NONE {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let found = coordinator(&mut survivor).await.node_id;
        if let Ok(found) = usize::try_from(found) {
            conn = Conn::connect(cluster.addrs[found]).await;
        }
    }
    assert_eq!((fetch(&mut conn, "t").await, fetch(&mut conn, "u").await), (Ok(9), Ok(8)));
    cluster.end().await;
}
