use super::*;
use crate::coordinator::queue::MAX_QUEUED_ADDS;
use crate::coordinator::writes::INITIAL_BACKOFF_MS;

const MAX_WAIT_MS: u64 = 30;
const ADDED: Answer = Answer::Added(Ok(()));
const BUSY: Answer = Answer::Added(Err(ErrorCode::CONCURRENT_TRANSACTIONS));

impl Partition {
    fn add_or_wait(&mut self, waiter: u32, producer: Producer, partition: i32) {
        let partitions: &[TopicPartition] = &[("t".into(), partition)];
        let request = AddPartitions { producer, partitions, version: V2, max_wait_ms: MAX_WAIT_MS };
        let out = self.coordinator.add_partitions_or_wait(&"a".into(), request, waiter, self.now);
        self.execute(out);
    }

    fn added(&self) -> Vec<i32> {
        let transaction = self.coordinator.stable_transaction("a").unwrap();
        transaction.partitions.iter().map(|(_, index)| *index).collect()
    }
}

/// Returns a coordinator that has acknowledged a commit, the next producer and the pending markers.
fn completing() -> (Partition, Producer, Markers) {
    let mut partition = Partition::new(V2);
    let producer = partition.open();
    partition.end(0, producer, true, V2);
    partition.commit();
    partition.responses.clear();
    let markers = partition.markers.pop().unwrap();
    (partition, after(producer), markers)
}

#[test]
fn completes_and_starts_next_transaction_in_one_write() {
    let (mut partition, producer, markers) = completing();
    let records = partition.log.len();
    partition.add_or_wait(1, producer, 1);
    partition.add_or_wait(2, producer, 2);
    assert_eq!(partition.log.len(), records, "the markers come first");
    partition.mark(&markers, ErrorCode::NONE);
    assert_eq!((partition.writes.len(), partition.log.len()), (1, records + 2));
    assert!(partition.responses.is_empty(), "the write may be lost");
    partition.commit();
    assert_eq!(partition.responses, [(1, ADDED), (2, ADDED)]);
    assert_eq!(partition.added(), [1, 2]);

    let prefix = partition.log[..=records].to_vec();
    assert_eq!(Partition::load(prefix, 2, V2, partition.now).state(), Some(State::CompleteCommit));
    assert_eq!(partition.move_leadership().added(), [1, 2]);
}

#[test]
fn transaction_started_from_queue_times_out() {
    let (mut partition, producer, markers) = completing();
    partition.add_or_wait(1, producer, 1);
    partition.mark(&markers, ErrorCode::NONE);
    partition.commit();
    partition.advance_time(2 * TIMEOUT_MS as u64);
    partition.settle();
    assert_eq!(partition.state(), Some(State::CompleteAbort));
}

#[test]
fn waits_for_completion_record() {
    let (mut partition, producer, markers) = completing();
    partition.mark(&markers, ErrorCode::NONE);
    partition.add_or_wait(1, producer, 0);
    partition.commit();
    assert!(partition.responses.is_empty());
    partition.commit();
    assert_eq!(partition.response(), (1, ADDED));
}

#[test]
fn concurrent_adds_share_one_record() {
    let mut partition = Partition::new(V2);
    let producer = partition.open();
    let records = partition.log.len();
    for (waiter, index) in [(1, 1), (2, 2), (3, 3), (4, 0)] {
        partition.add_or_wait(waiter, producer, index);
    }
    assert_eq!(partition.response(), (4, ADDED), "partition 0 was already added");
    partition.commit();
    assert_eq!(partition.response(), (1, ADDED));
    partition.commit();
    assert_eq!(partition.responses, [(2, ADDED), (3, ADDED)]);
    assert_eq!((partition.added(), partition.log.len()), (vec![0, 1, 2, 3], records + 2));
}

#[test]
fn rejects_queued_add_of_previous_epoch() {
    let (mut partition, producer, markers) = completing();
    partition.add_or_wait(1, Producer { epoch: producer.epoch - 1, ..producer }, 1);
    partition.add_or_wait(2, producer, 2);
    partition.mark(&markers, ErrorCode::NONE);
    partition.commit();
    let fenced = Answer::Added(Err(ErrorCode::PRODUCER_FENCED));
    assert_eq!(partition.responses, [(1, fenced), (2, ADDED)]);
    assert_eq!(partition.added(), [2]);
}

#[test]
fn does_not_queue_before_end_is_acknowledged() {
    let mut partition = Partition::new(V1);
    let producer = partition.open();
    partition.end(1, producer, false, V0);
    partition.add_or_wait(2, producer, 0);
    assert_eq!(partition.response(), (2, BUSY));
}

#[test]
fn expired_adds_have_no_effect() {
    let (mut partition, producer, markers) = completing();
    partition.add_or_wait(1, producer, 1);
    partition.advance_time(MAX_WAIT_MS - 1);
    partition.add_or_wait(2, producer, 2);
    assert!(partition.responses.is_empty());
    partition.advance_time(1);
    assert_eq!(partition.response(), (1, BUSY));
    partition.advance_time(MAX_WAIT_MS);
    assert_eq!(partition.response(), (2, BUSY));
    partition.mark(&markers, ErrorCode::NONE);
    partition.settle();
    assert_eq!(partition.state(), Some(State::CompleteCommit));
}

#[test]
fn rejects_add_when_queue_is_full() {
    let (mut partition, producer, _) = completing();
    for _ in 0..MAX_QUEUED_ADDS {
        partition.add_or_wait(1, producer, 1);
    }
    partition.add_or_wait(2, producer, 1);
    assert_eq!(partition.response(), (2, BUSY));
}

#[test]
fn retries_only_completion_after_failed_append() {
    let (mut partition, producer, markers) = completing();
    partition.add_or_wait(1, producer, 1);
    partition.append_error = Some(ErrorCode::NOT_ENOUGH_REPLICAS);
    partition.mark(&markers, ErrorCode::NONE);
    assert_eq!(partition.response(), (1, Answer::Added(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE))));
    let records = partition.log.len();
    partition.advance_time(INITIAL_BACKOFF_MS - 1);
    partition.add_or_wait(2, producer, 1);
    partition.advance_time(1);
    assert_eq!(partition.log.len(), records + 1);
    partition.settle();
    assert_eq!(partition.response(), (2, ADDED));
}

#[test]
fn redirects_queued_add_to_new_leader() {
    let (mut partition, producer, _) = completing();
    partition.add_or_wait(1, producer, 1);
    let out = partition.coordinator.resign();
    assert!(
        matches!(out[..], [Output::Answer(1, Answer::Added(Err(ErrorCode::NOT_COORDINATOR)))]),
        "{out:?}"
    );
}
