use super::*;

#[tokio::test]
async fn sends_markers_to_partition_leaders() {
    let fixture = Fixture::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = fixture.init("a").await.unwrap();
    assert_eq!(fixture.add("a", producer, &[0, 1]).await, ErrorCode::NONE);
    assert_eq!(fixture.commit("a", producer).await, ErrorCode::NONE);
    fixture.wait_for_state("a", "CompleteCommit").await;
    assert_eq!(fixture.sent(), [(NODE, vec![0], 0), (OTHER, vec![1], 0)]);
}

#[tokio::test]
async fn disabling_transactions_ends_open_ones() {
    let mut fixture = Fixture::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = fixture.init("a").await.unwrap();
    assert_eq!(fixture.add("a", producer, &[0]).await, ErrorCode::NONE);
    fixture.apply(&level(0));
    assert_eq!(fixture.add("a", producer, &[1]).await, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(fixture.commit("a", producer).await, ErrorCode::NONE);
    fixture.wait_for_state("a", "CompleteCommit").await;
    assert_eq!(fixture.add("a", producer, &[0]).await, ErrorCode::COORDINATOR_NOT_AVAILABLE);
}

#[tokio::test]
async fn resends_marker_to_new_leader() {
    let mut fixture = Fixture::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = fixture.init("a").await.unwrap();
    assert_eq!(fixture.add("a", producer, &[1]).await, ErrorCode::NONE);
    fixture.nodes.errors.lock().extend([ErrorCode::NOT_LEADER_OR_FOLLOWER; 1_000]);
    assert_eq!(fixture.commit("a", producer).await, ErrorCode::NONE);
    while fixture.nodes.sent.lock().is_empty() {
        tokio::task::yield_now().await;
    }
    fixture.lead(2, 1, NODE);
    fixture.nodes.errors.lock().clear();
    fixture.wait_for_state("a", "CompleteCommit").await;
    assert_eq!(fixture.sent().first(), Some(&(NODE, vec![1], 0)));
}

#[tokio::test]
async fn completes_transaction_without_deleted_partitions() {
    let mut fixture = Fixture::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = fixture.init("a").await.unwrap();
    assert_eq!(fixture.add("a", producer, &[0, 1]).await, ErrorCode::NONE);
    fixture.apply(&MetadataRecord::RemoveTopic { topic_id: Uuid([2; 16]) });
    assert_eq!(fixture.commit("a", producer).await, ErrorCode::NONE);
    fixture.wait_for_state("a", "CompleteCommit").await;
    assert!(fixture.sent().is_empty());
}

#[tokio::test]
async fn aborts_abandoned_transaction() {
    let short_interval = ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1");
    let fixture = Fixture::start(&Arc::new(TestLog::new(true)), &[short_interval]);
    let id = Str::from("a");
    let request = Initialize { timeout_ms: Some(1), expected: None };
    let init = async || fixture.coordinator.init_producer_id(&id, request).await;
    let producer = with_retry(init).await.unwrap();
    assert_eq!(fixture.add("a", producer, &[0]).await, ErrorCode::NONE);
    fixture.wait_for_state("a", "CompleteAbort").await;
    assert_eq!(fixture.commit("a", producer).await, ErrorCode::PRODUCER_FENCED);
}
