use super::*;

#[test]
fn new_leader_resumes_prepared_transaction() {
    for commit in [true, false] {
        let mut partition = Partition::new(V2);
        let producer = partition.open();
        partition.end(1, producer, commit, V2);
        partition.commit();
        let old = partition.markers.pop().unwrap();
        let mut partition = partition.move_leadership();
        let markers = partition.markers[0].clone();
        assert_eq!((markers.coordinator_epoch, old.coordinator_epoch), (2, 1));
        let what = |of: &Markers| (of.producer, of.commit, of.version, of.partitions.clone());
        assert_eq!(what(&markers), what(&old));
        // The client does not know whether it has ended.
        partition.end(2, producer, commit, V2);
        let wait = Answer::Ended(Err(ErrorCode::CONCURRENT_TRANSACTIONS));
        assert_eq!(partition.response(), (2, wait));
        partition.settle();
        partition.end(2, producer, commit, V2);
        assert_eq!(partition.response(), (2, Answer::Ended(Ok(Some(after(producer))))));
        partition.end(2, producer, !commit, V2);
        let otherwise = Answer::Ended(Err(ErrorCode::INVALID_TXN_STATE));
        assert_eq!(partition.response(), (2, otherwise));
    }
}

#[test]
fn new_leader_completes_fully_marked_transaction() {
    let mut partition = Partition::new(V2);
    let producer = partition.producer();
    partition.end(1, producer, false, V2);
    let mut partition = partition.move_leadership();
    assert_eq!(partition.markers.len(), 0);
    partition.commit();
    assert_eq!(partition.state(), Some(State::CompleteAbort));
}

#[test]
fn redirects_pending_requests_to_new_leader() {
    let mut partition = Partition::new(V2);
    let producer = partition.open();
    partition.end(1, producer, true, V2);
    partition.defers_allocations = true;
    let request = Initialize { timeout_ms: Some(TIMEOUT_MS), expected: None };
    let out = partition.coordinator.init_producer_id(&"b".into(), request, 2, partition.now);
    partition.execute(out);
    let fail = |output| match output {
        Output::Answer(waiter, response) => (waiter, response),
        other => panic!("{other:?}"),
    };
    let responses: Vec<_> = partition.coordinator.resign().into_iter().map(fail).collect();
    let error = ErrorCode::NOT_COORDINATOR;
    assert_eq!(responses, [(1, Answer::Ended(Err(error))), (2, Answer::Initialized(Err(error)))]);
}

#[test]
fn replays_batches() {
    use protocol::records::{Batch, BatchBuilder, Compression};
    let mut partition = Partition::new(V2);
    partition.open();
    let mut batch = BatchBuilder::new(Compression::None);
    batch.append(0, Some(b"\0"), None, &[]).unwrap();
    for (key, value) in &partition.log {
        batch.append(0, Some(key), value.as_deref(), &[]).unwrap();
    }
    let batch = Batch::parse(&batch.build().unwrap()).unwrap();
    let mut replay = Replay::default();
    let errors = replay.batch(&batch);
    assert!(matches!(errors[..], [crate::ReplayError::Record { offset: 0, .. }]), "{errors:?}");
    assert_eq!(replay.ids["a"].state, State::Ongoing);
}
