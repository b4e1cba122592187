use protocol::ErrorCode;

use super::*;
use crate::ApiError;

const FIRST: ProducerIdAndEpoch = ProducerIdAndEpoch { id: 7, epoch: 0 };
const RAISED: ProducerIdAndEpoch = ProducerIdAndEpoch { id: 7, epoch: 1 };
/// The transaction of [`FIRST`], which the coordinator knows.
const KNOWN: Option<PendingEnd> = Some(PendingEnd { identity: FIRST, in_doubt: false });

fn ready(protocol: Protocol) -> Transaction {
    let mut transaction = Transaction::new("t");
    transaction.start_init("init").unwrap();
    transaction.set_producer_id(FIRST, protocol);
    transaction
}

fn open(protocol: Protocol) -> Transaction {
    let mut transaction = ready(protocol);
    assert!(transaction.begin("begin", protocol).unwrap().is_none());
    transaction
}

fn rejected(code: ErrorCode) -> ProduceError {
    let partition = TopicPartition::new("t", 0);
    ProduceError::Refused { partition, error: ApiError::new(code) }
}

#[test]
fn rejects_out_of_order_calls() {
    let is_early = |result: Result<(), TransactionError>| {
        matches!(result, Err(TransactionError::OutOfOrder { .. }))
    };
    let mut transaction = Transaction::new("t");
    assert!(is_early(transaction.begin("begin", Protocol::V2).map(|_| ())));
    assert!(is_early(transaction.check_open("send")));
    transaction = ready(Protocol::V2);
    assert!(is_early(transaction.start_init("init")));
    assert!(is_early(transaction.check_open("send")));
    assert!(is_early(transaction.start_end("commit", true)));
    transaction = open(Protocol::V2);
    assert!(is_early(transaction.begin("begin", Protocol::V2).map(|_| ())));
    assert!(transaction.check_open("send").is_ok());
    transaction.start_end("commit", true).unwrap();
    assert!(is_early(transaction.check_open("send")));
}

#[test]
fn unconfirmed_end_can_only_be_retried() {
    for commit in [true, false] {
        let mut transaction = open(Protocol::V2);
        transaction.set_begun();
        transaction.start_end("end", commit).unwrap();
        assert!(transaction.start_end("other", !commit).is_err());
        transaction.start_end("end", commit).unwrap();
        assert_eq!(transaction.pending_end().unwrap(), KNOWN);
        transaction.complete(Some(RAISED));
        assert!(transaction.begin("begin", Protocol::V2).unwrap().is_none());
        assert_eq!(transaction.identity(), Some(RAISED));
    }
}

#[test]
fn empty_transaction_needs_no_end_txn() {
    let mut transaction = open(Protocol::V2);
    transaction.start_end("commit", true).unwrap();
    assert_eq!(transaction.pending_end().unwrap(), None);
}

#[test]
fn unconfirmed_add_requires_end_txn() {
    let mut transaction = open(Protocol::V1);
    transaction.on_add_sent();
    transaction.start_end("commit", true).unwrap();
    let maybe = Some(PendingEnd { identity: FIRST, in_doubt: true });
    assert_eq!(transaction.pending_end().unwrap(), maybe);
    transaction = open(Protocol::V1);
    transaction.added(TopicPartition::new("t", 0));
    transaction.on_add_sent();
    transaction.start_end("commit", true).unwrap();
    assert_eq!(transaction.pending_end().unwrap(), KNOWN);
}

#[test]
fn unfinished_transaction_commits_only_if_requested() {
    assert_eq!(ready(Protocol::V2).unfinished_outcome(), None);
    let mut transaction = open(Protocol::V2);
    assert_eq!(transaction.unfinished_outcome(), Some(false));
    transaction.start_end("commit", true).unwrap();
    assert_eq!(transaction.unfinished_outcome(), Some(true));
    transaction.record_failed(&rejected(ErrorCode::INVALID_TIMESTAMP));
    assert_eq!(transaction.unfinished_outcome(), Some(false));
    transaction.fail(TransactionError::Fenced("t".to_owned()));
    assert_eq!(transaction.unfinished_outcome(), None);
}

#[test]
fn failed_record_requires_abort() {
    let mut transaction = open(Protocol::V2);
    transaction.set_begun();
    transaction.record_failed(&rejected(ErrorCode::MESSAGE_TOO_LARGE));
    assert!(transaction.has_stopped());
    assert!(transaction.check_open("send").unwrap_err().is_abortable());
    assert!(transaction.start_end("commit", true).unwrap_err().is_abortable());
    transaction.start_end("abort", false).unwrap();
    assert_eq!(transaction.pending_end().unwrap(), KNOWN);
    transaction.complete(Some(RAISED));
    assert!(transaction.begin("begin", Protocol::V2).unwrap().is_none());
    assert!(transaction.check_open("send").is_ok());
}

#[test]
fn record_failure_during_commit_prevents_commit() {
    let mut transaction = open(Protocol::V2);
    transaction.set_begun();
    transaction.start_end("commit", true).unwrap();
    transaction.record_failed(&rejected(ErrorCode::INVALID_TIMESTAMP));
    assert!(transaction.pending_end().unwrap_err().is_abortable());
    assert!(transaction.start_end("commit", true).unwrap_err().is_abortable());
    transaction.start_end("abort", false).unwrap();
    assert!(transaction.pending_end().is_ok());
}

#[test]
fn fenced_producer_rejects_all_calls() {
    let mut transaction = open(Protocol::V2);
    transaction.record_failed(&rejected(ErrorCode::MESSAGE_TOO_LARGE));
    transaction.fail(TransactionError::Fenced("t".to_owned()));
    for result in [
        transaction.start_end("abort", false),
        transaction.start_end("commit", true),
        transaction.check_open("send"),
        transaction.start_init("init"),
        transaction.begin("begin", Protocol::V2).map(|_| ()),
    ] {
        assert!(matches!(result, Err(TransactionError::Fenced(_))));
    }
}

#[test]
fn v1_adds_partitions_and_bumps_epoch_after_abort() {
    let partition = TopicPartition::new("t", 0);
    let mut transaction = open(Protocol::V1);
    assert!(transaction.must_add(&partition));
    transaction.added(partition.clone());
    assert!(!transaction.must_add(&partition));
    transaction.start_end("commit", true).unwrap();
    transaction.complete(None);
    assert!(transaction.begin("begin", Protocol::V1).unwrap().is_none());
    assert!(transaction.must_add(&partition), "in each transaction");
    transaction.start_end("abort", false).unwrap();
    transaction.complete(None);
    assert_eq!(transaction.begin("begin", Protocol::V1).unwrap(), Some(FIRST));
    transaction.set_producer_id(RAISED, Protocol::V1);
    assert!(transaction.begin("begin", Protocol::V1).unwrap().is_none());
}

#[test]
fn upgrade_to_v2_bumps_epoch() {
    let mut transaction = ready(Protocol::V1);
    assert_eq!(transaction.begin("begin", Protocol::V2).unwrap(), Some(FIRST));
    transaction.set_producer_id(RAISED, Protocol::V2);
    assert!(transaction.begin("begin", Protocol::V2).unwrap().is_none());
    assert!(!transaction.must_add(&TopicPartition::new("t", 0)));
}
