use super::*;

#[tokio::test]
async fn every_version_commits_and_aborts() {
    let (_broker, mut conn) = start(&[]).await;
    for version in 0..=5 {
        for (committed, complete) in [(true, "CompleteCommit"), (false, "CompleteAbort")] {
            let producer = init(&mut conn, "a").await;
            let txn = ("a", producer);
            assert_eq!(add(&mut conn, txn, &[0, 1], false, 3).await, [ErrorCode::NONE; 2]);
            let next = if version < 5 { (-1, -1) } else { (producer.0, producer.1 + 1) };
            assert_eq!(end(&mut conn, txn, committed, version).await, Ok(next), "v{version}");
            wait_for_state(&mut conn, "a", complete).await;
            assert_eq!(end(&mut conn, txn, committed, version).await, Ok(next), "asked again");
            let other = end(&mut conn, txn, !committed, version).await;
            assert_eq!(other, Err(ErrorCode::INVALID_TXN_STATE));
        }
    }
}

#[tokio::test]
async fn transaction_ends_after_restart() {
    let (mut broker, mut conn) = start(&[]).await;
    let producer = init(&mut conn, "a").await;
    assert_eq!(add(&mut conn, ("a", producer), &[0, 1], false, 3).await, [ErrorCode::NONE; 2]);
    broker.restart().await;
    let mut conn = find(&broker).await;
    wait_for_state(&mut conn, "a", "Ongoing").await;
    assert_eq!(end(&mut conn, ("a", producer), true, 4).await, Ok((-1, -1)));
    wait_for_state(&mut conn, "a", "CompleteCommit").await;
}

#[tokio::test]
async fn next_transaction_starts_without_client_retry() {
    let (_broker, mut conn) =
        start(&[("add.partitions.to.txn.retry.backoff.max.ms", "60000")]).await;
    let txn = ("a", init(&mut conn, "a").await);
    for committed in [true, false, true, true] {
        assert_eq!(add(&mut conn, txn, &[0, 1], false, 3).await, [ErrorCode::NONE; 2]);
        assert_eq!(end(&mut conn, txn, committed, 4).await, Ok((-1, -1)));
    }
    wait_for_state(&mut conn, "a", "CompleteCommit").await;
}
