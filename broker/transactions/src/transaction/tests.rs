use super::*;

const OLDER: Producer = Producer { id: 1, epoch: 3 };
const BEFORE: Producer = Producer { id: 1, epoch: 4 };
const CURRENT: Producer = Producer { id: 1, epoch: 5 };
const OTHER: Producer = Producer { id: 2, epoch: 5 };
const V0: TransactionVersion = TransactionVersion::V0;
const V2: TransactionVersion = TransactionVersion::V2;
const NEW_ID: i64 = 7;

/// Returns an id owned by [`CURRENT`], bumped from [`BEFORE`] by a version 2 EndTxn.
fn in_state(state: State) -> Transaction {
    let partitions = if state.is_idle() { BTreeSet::new() } else { [("t".into(), 0)].into() };
    Transaction {
        producer: CURRENT,
        previous_producer_id: Some(1),
        last_epoch: Some(4),
        state,
        partitions,
        started_ms: (state != State::Empty).then_some(10),
        version: V2,
        ..Transaction::new(1, 100, 10)
    }
}

#[derive(Debug, Clone, Copy)]
enum Request {
    Init(Option<Producer>),
    /// Adds partition 1.
    Add(Producer),
    /// Verifies partition 0.
    Verify(Producer),
    Commit(TransactionVersion, Producer),
    Abort(TransactionVersion, Producer),
}

/// Formats the result: the new state and epoch, `=` if unchanged, or the error name.
fn outcome(of: &Transaction, request: Request) -> String {
    let written = |next: Transaction| {
        assert!(next.updated_ms == 20 && next.started_ms.is_some() != (next.state == State::Empty));
        format!("{} {}", next.state.name(), next.producer.epoch)
    };
    let end = |version, producer, commit| match of.end(producer, commit, version, None, 20)? {
        Ended::Now(next) => Ok(written(next)),
        Ended::Before(Some(producer)) => Ok(format!("= {}", producer.epoch)),
        Ended::Before(None) => Ok("=".to_owned()),
    };
    let result = match request {
        Request::Init(expected) => {
            of.initialize(Initialize { timeout_ms: Some(100), expected }, V2, None, 20).map(written)
        }
        Request::Add(producer) => of
            .add(producer, &[("t".into(), 1)], V2, 20)
            .map(|next| next.map_or("=".to_owned(), written))
            .map_err(Refusal::from),
        Request::Verify(producer) => of
            .verify(producer, &[("t".into(), 0)])
            .map(|codes| codes[0].name().to_owned())
            .map_err(Refusal::from),
        Request::Commit(version, producer) => end(version, producer, true),
        Request::Abort(version, producer) => end(version, producer, false),
    };
    match result {
        Ok(done) => done,
        Err(Refusal::Error(error)) => error.name().to_owned(),
        Err(Refusal::NeedsProducerId) => "needs a producer id".to_owned(),
    }
}

/// Every request in every state.
#[test]
fn transition_table() {
    use Request::*;
    const FENCED: &str = "PRODUCER_FENCED";
    const MAPPING: &str = "INVALID_PRODUCER_ID_MAPPING";
    const INVALID: &str = "INVALID_TXN_STATE";
    const ABORTABLE: &str = "TRANSACTION_ABORTABLE";
    let table = [
        // request, Empty, Ongoing, CompleteCommit, CompleteAbort
        (Init(None), ["Empty 6", "PrepareAbort 6", "Empty 6", "Empty 6"]),
        (Init(Some(CURRENT)), ["Empty 6", "PrepareAbort 6", "Empty 6", "Empty 6"]),
        // A retry after a lost response.
        (Init(Some(BEFORE)), ["Empty 5", FENCED, "Empty 5", "Empty 5"]),
        (Init(Some(OLDER)), [FENCED; 4]),
        (Init(Some(OTHER)), [FENCED; 4]),
        (Add(CURRENT), ["Ongoing 5"; 4]),
        (Add(BEFORE), [FENCED; 4]),
        (Add(OTHER), [MAPPING; 4]),
        (Verify(CURRENT), [ABORTABLE, "NONE", ABORTABLE, ABORTABLE]),
        (Verify(BEFORE), [FENCED; 4]),
        (Verify(OTHER), [MAPPING; 4]),
        (Commit(V0, CURRENT), [INVALID, "PrepareCommit 5", "=", INVALID]),
        (Abort(V0, CURRENT), [INVALID, "PrepareAbort 5", INVALID, "="]),
        (Commit(V0, BEFORE), [FENCED; 4]),
        (Abort(V0, BEFORE), [FENCED; 4]),
        (Commit(V2, CURRENT), [INVALID, "PrepareCommit 6", INVALID, INVALID]),
        (Abort(V2, CURRENT), ["PrepareAbort 6"; 4]),
        (Commit(V2, BEFORE), [FENCED, FENCED, "= 5", INVALID]),
        (Abort(V2, BEFORE), [FENCED, FENCED, INVALID, "= 5"]),
        (Commit(V2, OLDER), [FENCED; 4]),
        (Abort(V2, OLDER), [FENCED; 4]),
        (Commit(V2, OTHER), [MAPPING; 4]),
        (Abort(V2, OTHER), [MAPPING; 4]),
    ];
    let states = [State::Empty, State::Ongoing, State::CompleteCommit, State::CompleteAbort];
    for (request, wants) in table {
        for (state, want) in states.into_iter().zip(wants) {
            assert_eq!(outcome(&in_state(state), request), want, "{request:?} in {state:?}");
        }
        for state in [State::PrepareCommit, State::PrepareAbort] {
            let want = match request {
                Verify(BEFORE) => FENCED,
                Verify(OTHER) => MAPPING,
                _ => "CONCURRENT_TRANSACTIONS",
            };
            assert_eq!(outcome(&in_state(state), request), want, "{request:?} in {state:?}");
        }
    }
}

#[test]
fn completes_prepared_transaction() {
    let committed = in_state(State::PrepareCommit).completed(30);
    assert_eq!(
        (committed.state, committed.producer, committed.updated_ms, committed.started_ms),
        (State::CompleteCommit, CURRENT, 30, Some(10))
    );
    assert!(committed.partitions.is_empty());
    assert_eq!(in_state(State::PrepareAbort).completed(30).state, State::CompleteAbort);
}

#[test]
fn partitions_are_added_once() {
    let of = in_state(State::Ongoing);
    assert_eq!(of.add(CURRENT, &[("t".into(), 0)], V0, 20), Ok(None));
    let next = of.add(CURRENT, &[("t".into(), 0), ("u".into(), 0)], V0, 20).unwrap().unwrap();
    assert_eq!(next.partitions, [("t".into(), 0), ("u".into(), 0)].into());
    assert_eq!(next.started_ms, Some(10), "its timeout counts from the first partition");
}

/// Returns a transaction whose producer has the last usable epoch.
fn exhausted(state: State) -> Transaction {
    Transaction { producer: Producer { id: 1, epoch: LAST_EPOCH }, ..in_state(state) }
}

#[test]
fn rotates_producer_id_on_epoch_exhaustion() {
    let of = exhausted(State::Empty);
    for expected in [None, Some(of.producer)] {
        let request = Initialize { timeout_ms: Some(100), expected };
        assert_eq!(of.initialize(request, V2, None, 20), Err(Refusal::NeedsProducerId));
        let next = of.initialize(request, V2, Some(NEW_ID), 20).unwrap();
        assert_eq!(next.producer, Producer { id: NEW_ID, epoch: 0 });
        assert_eq!(next.previous_producer_id, Some(1));
        // Only the recovering producer may retry, any number of times.
        let again = Initialize { timeout_ms: Some(100), expected: Some(of.producer) };
        let second = next.initialize(again, V2, None, 30);
        let third = second.clone().and_then(|second| second.initialize(again, V2, None, 40));
        for requester in [second, third] {
            assert_eq!(requester.ok().map(|of| of.producer), expected.map(|_| next.producer));
        }
    }
}

#[test]
fn init_that_grants_last_epoch_is_retriable() {
    let of = Transaction { last_epoch: Some(LAST_EPOCH - 1), ..exhausted(State::Empty) };
    let expected = Some(Producer { id: 1, epoch: LAST_EPOCH - 1 });
    let again =
        of.initialize(Initialize { timeout_ms: Some(100), expected }, V2, None, 20).unwrap();
    assert_eq!(again.producer, of.producer);
}

#[test]
fn v2_end_rotates_producer_id_on_epoch_exhaustion() {
    let of = exhausted(State::Ongoing);
    assert_eq!(of.end(of.producer, true, V2, None, 20), Err(Refusal::NeedsProducerId));
    let Ok(Ended::Now(prepared)) = of.end(of.producer, true, V2, Some(NEW_ID), 20) else {
        panic!("not ended")
    };
    let of_markers = Producer { id: 1, epoch: i16::MAX };
    assert_eq!((prepared.producer, prepared.next_producer_id), (of_markers, Some(NEW_ID)));
    let completed = prepared.completed(30);
    let next = Producer { id: NEW_ID, epoch: 0 };
    assert_eq!((completed.producer, completed.next_producer_id), (next, None));
    assert_eq!(completed.end(of.producer, true, V2, None, 40), Ok(Ended::Before(Some(next))));
    // A producer that missed the response may also reinitialize.
    let request = Initialize { timeout_ms: Some(100), expected: Some(of.producer) };
    assert_eq!(completed.initialize(request, V2, None, 40).unwrap().producer, next);
}

#[test]
fn fencing_uses_reserved_epoch_for_markers() {
    for (cluster, next) in [(V0, None), (V2, Some(NEW_ID))] {
        let fenced = exhausted(State::Ongoing).fence(cluster, next, 20).unwrap();
        assert_eq!(fenced.producer, Producer { id: 1, epoch: i16::MAX });
        assert_eq!((fenced.state, fenced.next_producer_id), (State::PrepareAbort, next));
        let request = Initialize { timeout_ms: Some(100), expected: None };
        let id =
            fenced.completed(30).initialize(request, cluster, Some(8), 40).unwrap().producer.id;
        assert_eq!(id, next.unwrap_or(8));
    }
}

/// The new producer uses version 0, so its commit did not bump the epoch.
#[test]
fn fenced_producer_is_not_credited_with_successors_commit() {
    let of = Transaction { version: V0, last_epoch: None, ..in_state(State::CompleteCommit) };
    assert_eq!(of.end(BEFORE, true, V2, None, 20), Err(ErrorCode::PRODUCER_FENCED.into()));
}
