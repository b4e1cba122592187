use super::*;

#[tokio::test]
async fn each_leader_gets_the_markers_of_its_partitions() {
    let world = World::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = world.init("a").await.unwrap();
    assert_eq!(world.add("a", producer, &[0, 1]).await, ErrorCode::NONE);
    assert_eq!(world.commit("a", producer).await, ErrorCode::NONE);
    world.reaches("a", "CompleteCommit").await;
    assert_eq!(world.sent(), [(NODE, vec![0], 0), (OTHER, vec![1], 0)]);
}

#[tokio::test]
async fn disabling_transactions_ends_open_ones() {
    let mut world = World::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = world.init("a").await.unwrap();
    assert_eq!(world.add("a", producer, &[0]).await, ErrorCode::NONE);
    world.apply(&level(0));
    assert_eq!(world.add("a", producer, &[1]).await, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(world.commit("a", producer).await, ErrorCode::NONE);
    world.reaches("a", "CompleteCommit").await;
    assert_eq!(world.add("a", producer, &[0]).await, ErrorCode::COORDINATOR_NOT_AVAILABLE);
}

#[tokio::test]
async fn a_marker_follows_a_partition_to_its_next_leader() {
    let mut world = World::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = world.init("a").await.unwrap();
    assert_eq!(world.add("a", producer, &[1]).await, ErrorCode::NONE);
    world.nodes.refusals.lock().extend([ErrorCode::NOT_LEADER_OR_FOLLOWER; 1_000]);
    assert_eq!(world.commit("a", producer).await, ErrorCode::NONE);
    while world.nodes.sent.lock().is_empty() {
        tokio::task::yield_now().await;
    }
    world.lead(2, 1, NODE);
    world.nodes.refusals.lock().clear();
    world.reaches("a", "CompleteCommit").await;
    assert_eq!(world.sent().first(), Some(&(NODE, vec![1], 0)));
}

#[tokio::test]
async fn a_transaction_ends_without_the_partitions_that_were_deleted() {
    let mut world = World::start(&Arc::new(TestLog::new(true)), &[]);
    let producer = world.init("a").await.unwrap();
    assert_eq!(world.add("a", producer, &[0, 1]).await, ErrorCode::NONE);
    world.apply(&MetadataRecord::RemoveTopic { topic_id: Uuid([2; 16]) });
    assert_eq!(world.commit("a", producer).await, ErrorCode::NONE);
    world.reaches("a", "CompleteCommit").await;
    assert!(world.sent().is_empty());
}

#[tokio::test]
async fn aborts_abandoned_transaction() {
    let often = ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1");
    let world = World::start(&Arc::new(TestLog::new(true)), &[often]);
    let id = Str::from("a");
    let ask = Initialize { timeout_ms: Some(1), expected: None };
    let init = async || world.coordinator.init_producer_id(&id, ask).await;
    let producer = patiently(init).await.unwrap();
    assert_eq!(world.add("a", producer, &[0]).await, ErrorCode::NONE);
    world.reaches("a", "CompleteAbort").await;
    assert_eq!(world.commit("a", producer).await, ErrorCode::PRODUCER_FENCED);
}
