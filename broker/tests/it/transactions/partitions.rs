use protocol::messages::AddOffsetsToTxnRequest;

use super::*;

#[tokio::test]
async fn every_version_adds_partitions() {
    let (_broker, mut conn) = start(&[]).await;
    for version in 0..=5 {
        let producer = init(&mut conn, "a").await;
        let txn = ("a", producer);
        assert_eq!(add(&mut conn, txn, &[0, 1], false, version).await, [ErrorCode::NONE; 2]);
        assert_eq!(state(&mut conn, "a").await, "Ongoing", "v{version}");
        let nowhere = [ErrorCode::OPERATION_NOT_ATTEMPTED, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION];
        assert_eq!(add(&mut conn, txn, &[0, 7], false, version).await, nowhere);
        let old = (producer.0, producer.1 - 1);
        let fenced = match version {
            0 | 1 => ErrorCode::INVALID_PRODUCER_EPOCH,
            _ => ErrorCode::PRODUCER_FENCED,
        };
        assert_eq!(add(&mut conn, ("a", old), &[0], false, version).await, [fenced]);
    }
}

/// KIP-890: leaders verify a transaction before appending its first records.
#[tokio::test]
async fn verifies_partitions_for_leaders() {
    let (_broker, mut conn) = start(&[]).await;
    let producer = init(&mut conn, "a").await;
    let not_added = ErrorCode::TRANSACTION_ABORTABLE;
    assert_eq!(add(&mut conn, ("a", producer), &[0, 1], true, 5).await, [not_added; 2]);
    assert_eq!(add(&mut conn, ("a", producer), &[1], false, 3).await, [ErrorCode::NONE]);
    assert_eq!(
        add(&mut conn, ("a", producer), &[0, 1], true, 5).await,
        [not_added, ErrorCode::NONE]
    );
    let unknown = ErrorCode::INVALID_PRODUCER_ID_MAPPING;
    assert_eq!(add(&mut conn, ("unknown", producer), &[0], true, 5).await, [unknown]);
}

#[tokio::test]
async fn add_offsets_adds_the_groups_partition() {
    let (_broker, mut conn) = start(&[]).await;
    for version in 0..=4 {
        let (producer_id, producer_epoch) = init(&mut conn, "a").await;
        let request = AddOffsetsToTxnRequest {
            transactional_id: "a".into(),
            producer_id,
            producer_epoch,
            group_id: "g".into(),
        };
        let response = conn.call(&request, version).await;
        assert_eq!(ErrorCode(response.error_code), ErrorCode::NONE, "v{version}");
        let request = DescribeTransactionsRequest { transactional_ids: vec!["a".into()] };
        let described = conn.call(&request, 0).await.transaction_states.remove(0);
        assert_eq!(described.topics[0].topic, "__consumer_offsets");
        assert_eq!(described.topics[0].partitions, [103 % 4], "of group `g`");
    }
}
