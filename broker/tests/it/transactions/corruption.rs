//! Markers for offsets whose groups cannot be loaded.

use std::fs::OpenOptions;
use std::os::unix::fs::FileExt;

use broker::{Broker, BrokerHandle};
use protocol::ErrorCode;
use protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::messages::{FindCoordinatorRequest, OffsetCommitRequest, WriteTxnMarkersRequest};
use protocol::records::BATCH_OVERHEAD;

use crate::wire::{Conn, TOPIC, config};

const OFFSETS: &str = "__consumer_offsets";
const LATEST: i64 = -1;

async fn start(dir: &std::path::Path) -> (BrokerHandle, Conn) {
    let config = config(dir).with("offsets.topic.num.partitions", "1");
    let broker = Broker::start(config).await.unwrap();
    let conn = Conn::connect(broker.addr()).await;
    (broker, conn)
}

async fn commit_offset(conn: &mut Conn) {
    let find = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    assert_eq!(conn.call(3, &find).await.error_code, 0);
    let partitions =
        vec![OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }];
    let topic = OffsetCommitRequestTopic { name: TOPIC.into(), partitions, ..Default::default() };
    let request =
        OffsetCommitRequest { group_id: "g".into(), topics: vec![topic], ..Default::default() };
    while conn.call(8, &request).await.topics[0].partitions[0].error_code != 0 {
        tokio::task::yield_now().await;
    }
}

async fn write_marker(conn: &mut Conn) -> ErrorCode {
    let topic = WritableTxnMarkerTopic { name: OFFSETS.into(), partition_indexes: vec![0] };
    let marker = WritableTxnMarker { producer_id: 7, topics: vec![topic], ..Default::default() };
    let response = conn.call(2, &WriteTxnMarkersRequest { markers: vec![marker] }).await;
    ErrorCode(response.markers[0].topics[0].partitions[0].error_code)
}

/// Coordinators retry markers indefinitely.
#[tokio::test]
async fn unreadable_offsets_log_does_not_grow() {
    let dir = tempfile::tempdir().unwrap();
    let (broker, mut conn) = start(dir.path()).await;
    conn.create(TOPIC, &[]).await;
    commit_offset(&mut conn).await;
    assert_eq!(write_marker(&mut conn).await, ErrorCode::NONE);
    let end = conn.offset(OFFSETS, LATEST).await.offset;
    broker.shutdown().await.unwrap();
    let path = dir.path().join(OFFSETS.to_owned() + "-0/00000000000000000000.log");
    let file = OpenOptions::new().write(true).open(&path).unwrap();
    file.write_all_at(&[0xff; 20], BATCH_OVERHEAD as u64).unwrap();

    let (_broker, mut conn) = start(dir.path()).await;
    for _ in 0..3 {
        assert_eq!(write_marker(&mut conn).await, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
    assert_eq!(conn.offset(OFFSETS, LATEST).await.offset, end);
}
