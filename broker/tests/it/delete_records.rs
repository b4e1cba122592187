//! DeleteRecords waits only for live followers.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use protocol::messages::{DeleteRecordsRequest, ListOffsetsRequest, MetadataRequest};

use crate::cluster::create;
use crate::support::Conn;
use crate::test_cluster::Cluster;

/// Polls broker `through` until it reports a leader.
async fn leader(cluster: &Cluster, through: usize) -> usize {
    let request = MetadataRequest { topics: None, ..Default::default() };
    loop {
        let response = Conn::connect(cluster.addrs[through]).await.call(&request, 12).await;
        let partition = response.topics.first().and_then(|topic| topic.partitions.first());
        if let Some(leader) = partition.and_then(|p| usize::try_from(p.leader_id).ok()) {
            return leader;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Returns the error code and low watermark.
async fn delete(
    cluster: &Cluster,
    broker: usize,
    offset: i64,
    timeout_ms: i32,
) -> (ErrorCode, i64) {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }];
    let topics = vec![DeleteRecordsTopic { name: "t".into(), partitions }];
    let request = DeleteRecordsRequest { topics, timeout_ms };
    let response = Conn::connect(cluster.addrs[broker]).await.call(&request, 2).await;
    let partition = &response.topics[0].partitions[0];
    (ErrorCode(partition.error_code), partition.low_watermark)
}

/// Returns the leader's log start offset.
async fn start(cluster: &Cluster, broker: usize) -> i64 {
    use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    let partition =
        ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp: -2 };
    let topics = vec![ListOffsetsTopic { name: "t".into(), partitions: vec![partition] }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let response = Conn::connect(cluster.addrs[broker]).await.call(&request, 7).await;
    response.topics[0].partitions[0].offset
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_deletion_survives_leader_change() {
    let mut cluster = Cluster::start(3).await;
    create(&cluster.client(), "t", 1).await;
    let first = leader(&cluster, 0).await;
    for i in 0..10 {
        let code = Conn::connect(cluster.addrs[first]).await.produce("t", 0, &format!("{i}")).await;
        assert_eq!(code, ErrorCode::NONE);
    }
    assert_eq!(delete(&cluster, first, 4, 30_000).await, (ErrorCode::NONE, 4));
    // Kill immediately so that the deletion cannot propagate further.
    cluster.kill(first).await;
    let other = (first + 1) % 3;
    let next = loop {
        let next = leader(&cluster, other).await;
        if next != first && start(&cluster, next).await >= 0 {
            break next;
        }
    };
    assert_eq!(start(&cluster, next).await, 4);
    // The request does not wait for the dead broker.
    assert_eq!(delete(&cluster, next, 7, 30_000).await, (ErrorCode::NONE, 7));
    cluster.restart(first).await;
    cluster.end().await;
}
