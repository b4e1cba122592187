use super::super::{Delivery, ProducerRecord};
use super::*;
use futures_util::FutureExt;
use protocol::records::Compression;

const FIRST: Identity = Identity { id: 7, epoch: 0 };
const SECOND: Identity = Identity { id: 8, epoch: 0 };

struct Fixture {
    queue: PartitionQueue,
    now: Instant,
}

/// A queue with complete batches 0, 1, … of one record each, of which batch 0 has been written.
fn fixture(batches: u64) -> Fixture {
    let mut f = new_queue(batches + 1);
    let first = f.take();
    f.take_answer(first, written());
    f
}

/// A queue with complete batches 0, 1, … of one record each.
fn new_queue(batches: u64) -> Fixture {
    let now = Instant::now();
    let mut queue = PartitionQueue::new(TopicPartition::new("t", 0), Gaps::Allowed);
    assert!(queue.set_identity(FIRST).is_empty());
    for number in 0..batches {
        let mut batch = Batch::new(number, Compression::None, now);
        batch.append((&ProducerRecord::new("t", "v"), 0), 10).unwrap();
        queue.set_open(batch);
    }
    queue.close_open();
    Fixture { queue, now }
}

fn append(batch: &mut Batch, record: &ProducerRecord) -> Delivery {
    Delivery { place: batch.append((record, 0), 10).unwrap(), done: batch.done.clone() }
}

#[test]
fn nothing_overtakes_the_first_batch() {
    let mut f = new_queue(3);
    let first = f.take();
    assert!(!f.may_send());
    f.take_answer(first, refused(ErrorCode::NOT_LEADER_OR_FOLLOWER));
    let first = f.take();
    assert_eq!((first.number, sequence(&first)), (0, 0));
    assert!(!f.may_send());
    f.take_answer(first, written());
    let (second, third) = (f.take(), f.take());
    assert_eq!((sequence(&second), sequence(&third)), (1, 2));
}

#[test]
fn overtaken_batch_stays_in_the_deduplication_window() {
    let mut f = fixture(10);
    let (first, second, third) = (f.take(), f.take(), f.take());
    f.take_answer(third, written());
    f.take_answer(first, written());
    let resumed_early = f.may_send();
    f.take_answer(second, written());
    assert_eq!((resumed_early, f.may_send()), (false, true));
}

impl Fixture {
    fn may_send(&self) -> bool {
        self.queue.ready_at(Duration::ZERO, self.now).is_some_and(|at| at <= self.now)
    }

    fn take(&mut self) -> Batch {
        assert!(self.may_send());
        self.queue.take().unwrap()
    }

    fn take_answer(&mut self, batch: Batch, answer: Answer) -> Option<Finished> {
        self.queue.take_answer(batch, answer, self.now)
    }
}

fn written() -> Answer {
    Answer::Written { base_offset: 40, append_time_ms: None }
}

fn refused(code: ErrorCode) -> Answer {
    Answer::Refused(ApiError::new(code))
}

fn lost() -> Answer {
    Answer::Failed { error: "gone".to_owned(), maybe_written: true }
}

fn sequence(batch: &Batch) -> i32 {
    batch.stamp.unwrap().1
}

#[test]
fn batches_are_sequenced_and_pipelined() {
    let mut f = fixture(3);
    let sent: Vec<Batch> = (0..3).map(|_| f.take()).collect();
    assert_eq!(sent.iter().map(sequence).collect::<Vec<_>>(), [1, 2, 3]);
    for batch in sent {
        assert!(f.take_answer(batch, written()).unwrap().1.is_ok());
    }
    assert!(!f.may_send());
}

#[test]
fn failure_drains_in_flight_batches_and_preserves_order() {
    let mut f = fixture(4);
    let (a, b, c) = (f.take(), f.take(), f.take());
    assert!(f.take_answer(b, lost()).is_none());
    assert!(!f.may_send(), "batch 4 must not overtake");
    assert!(f.take_answer(c, refused(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)).is_none());
    assert!(f.take_answer(a, lost()).is_none());
    let again = f.take();
    assert_eq!((again.number, sequence(&again)), (1, 1));
    assert!(!f.may_send(), "one at a time until one is written");
    f.take_answer(again, written());
    let rest: Vec<_> = (0..3).map(|_| f.take()).map(|b| (b.number, sequence(&b))).collect();
    assert_eq!(rest, [(2, 2), (3, 3), (4, 4)]);
}

/// The first batch's connection breaks while later ones succeed. Brokers deduplicate only the last
/// five.
#[test]
fn outstanding_batch_stays_within_deduplication_window() {
    let mut f = fixture(8);
    let first = f.take();
    let second = f.take();
    f.take_answer(second, written());
    assert!(!f.may_send());
    f.take_answer(first, lost());
    let first = f.take();
    f.take_answer(first, written());
    let _ahead = (f.take(), f.take());
}

#[test]
fn outstanding_batch_is_retried_alone_after_later_success() {
    let mut f = fixture(8);
    let (first, second) = (f.take(), f.take());
    f.take_answer(first, lost());
    f.take_answer(second, written());
    let first = f.take();
    assert_eq!(first.number, 1);
    assert!(!f.may_send(), "its connection may break again");
    f.take_answer(first, written());
    let _ahead = (f.take(), f.take());
}

#[test]
fn duplicate_sequence_counts_as_written() {
    let mut f = fixture(1);
    let batch = f.take();
    f.take_answer(batch, lost());
    let batch = f.take();
    let (_, outcome) = f.take_answer(batch, refused(ErrorCode::DUPLICATE_SEQUENCE_NUMBER)).unwrap();
    assert_eq!(outcome.unwrap().base_offset, -1);
}

#[test]
fn rejected_last_batch_frees_its_sequences() {
    let mut f = fixture(2);
    let batch = f.take();
    let (_, outcome) = f.take_answer(batch, refused(ErrorCode::MESSAGE_TOO_LARGE)).unwrap();
    assert!(matches!(outcome, Err(ProduceError::Refused { .. })));
    assert!(!f.queue.needs_identity());
    assert_eq!(sequence(&f.take()), 1);
}

#[test]
fn sequence_gap_resets_identity_and_reports_unknown_outcomes() {
    let mut f = fixture(4);
    let (a, b, c) = (f.take(), f.take(), f.take());
    assert!(f.take_answer(a, refused(ErrorCode::MESSAGE_TOO_LARGE)).unwrap().1.is_err());
    f.take_answer(b, refused(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    f.take_answer(c, lost());
    assert!(f.queue.needs_identity());
    assert_eq!(f.queue.spoiled_identity(), Some(FIRST));
    let failed = f.queue.set_identity(SECOND);
    assert_eq!(failed.len(), 1, "only the batch that may have been written");
    assert!(matches!(failed[0], (ref b, Err(ProduceError::Unknown { .. })) if b.number == 3));
    let b = f.take();
    assert_eq!((b.number, b.stamp), (2, Some((SECOND, 0))));
    f.take_answer(b, written());
    assert_eq!(f.take().stamp, Some((SECOND, 1)));
}

#[test]
fn only_invalid_records_of_rejected_batch_fail() {
    let mut f = fixture(0);
    let mut batch = Batch::new(1, Compression::Lz4, f.now);
    let record = |i| ProducerRecord::new("t", format!("value {i}"));
    let deliveries: Vec<_> = (0..5).map(|i| append(&mut batch, &record(i))).collect();
    f.queue.set_open(batch);
    f.queue.set_open(Batch::new(2, Compression::None, f.now));
    f.queue.open_batch().unwrap().append((&record(5), 0), 10).unwrap();
    let mut written = Vec::new();
    while f.may_send() {
        let mut batch = f.take();
        let bytes = batch.bytes().unwrap();
        let sent = protocol::records::Batch::parse(&bytes).unwrap().records().unwrap();
        let values: Vec<String> =
            sent.map(|r| String::from_utf8(r.unwrap().value.unwrap().to_vec()).unwrap()).collect();
        let answer = if values.iter().any(|value| value == "value 3") {
            refused(ErrorCode::INVALID_TIMESTAMP)
        } else {
            let base_offset = i64::try_from(written.len()).unwrap();
            written.extend(values);
            Answer::Written { base_offset, append_time_ms: None }
        };
        if let Some((batch, outcome)) = f.take_answer(batch, answer) {
            batch.finish(outcome);
        }
        if f.queue.needs_identity() {
            assert!(f.queue.set_identity(SECOND).is_empty());
        }
    }
    assert_eq!(written, [0, 1, 2, 4, 5].map(|i| format!("value {i}")));
    let outcomes = deliveries.into_iter().map(|d| d.now_or_never().unwrap().ok());
    let offsets: Vec<_> = outcomes.map(|written| written.map(|written| written.offset)).collect();
    assert_eq!(offsets, [Some(0), Some(1), Some(2), None, Some(3)]);
}

#[test]
fn queue_without_gaps_stops_after_failure() {
    let mut f = fixture(5);
    f.queue.gaps = Gaps::OfRefused;
    let (early, denied, behind) = (f.take(), f.take(), f.take());
    assert!(f.take_answer(early, refused(ErrorCode::INVALID_TIMESTAMP)).unwrap().1.is_err());
    assert!(f.queue.give_up().is_empty(), "it would be rejected again");
    assert!(
        f.take_answer(denied, refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED)).unwrap().1.is_err()
    );
    f.take_answer(behind, refused(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    let numbers = |failed: Vec<Finished>| -> Vec<u64> {
        assert!(failed.iter().all(|(_, o)| matches!(o, Err(ProduceError::Unknown { .. }))));
        failed.iter().map(|(batch, _)| batch.number).collect()
    };
    assert_eq!(numbers(f.queue.give_up()), [3, 4, 5]);
    f.queue.set_open(Batch::new(6, Compression::None, f.now));
    assert_eq!(numbers(f.queue.give_up()), [6], "what comes later, too");
}

#[test]
fn queue_that_forbids_gaps_stops_after_invalid_record() {
    let mut f = fixture(1);
    f.queue.gaps = Gaps::Forbidden;
    let mut batch = Batch::new(2, Compression::None, f.now);
    let deliveries: Vec<_> =
        (0..4).map(|_| append(&mut batch, &ProducerRecord::new("t", "v"))).collect();
    f.queue.set_open(batch);
    let (early, behind) = (f.take(), f.take());
    f.take_answer(early, written());
    // The first two are written together and the third is rejected.
    assert!(f.take_answer(behind, refused(ErrorCode::INVALID_TIMESTAMP)).is_none());
    for answer in [written(), refused(ErrorCode::INVALID_TIMESTAMP)] {
        let piece = f.take();
        if let Some((piece, outcome)) = f.take_answer(piece, answer) {
            piece.finish(outcome);
        }
    }
    let third = f.take();
    let (third, outcome) = f.take_answer(third, refused(ErrorCode::INVALID_TIMESTAMP)).unwrap();
    third.finish(outcome);
    for (piece, outcome) in f.queue.give_up() {
        piece.finish(outcome);
    }
    assert!(!f.may_send());
    let outcomes: Vec<_> = deliveries.into_iter().map(|d| d.now_or_never().unwrap()).collect();
    assert!(outcomes[..2].iter().all(Result::is_ok));
    assert!(matches!(outcomes[2], Err(ProduceError::Refused { .. })));
    assert!(matches!(outcomes[3], Err(ProduceError::Unknown { .. })));
}

#[test]
fn recovers_from_unknown_producer_without_loss() {
    let mut f = fixture(1);
    let batch = f.take();
    assert!(f.take_answer(batch, refused(ErrorCode::UNKNOWN_PRODUCER_ID)).is_none());
    assert!(f.queue.set_identity(SECOND).is_empty());
    assert_eq!(f.take().stamp, Some((SECOND, 0)));
}

#[test]
fn expires_batches_after_delivery_timeout() {
    let mut f = fixture(2);
    let batch = f.take();
    f.take_answer(batch, lost());
    let late = f.now + Duration::from_secs(10);
    let expired = f.queue.expire(Duration::from_secs(10), late);
    let doubts: Vec<bool> = expired
        .iter()
        .map(|(_, o)| matches!(o, Err(ProduceError::TimedOut { maybe_written: true, .. })))
        .collect();
    assert_eq!(doubts, [true, false]);
    assert!(f.queue.needs_identity(), "the first batch's numbers may be used");
}

#[test]
fn limits_in_flight_batches_to_deduplication_window() {
    let mut f = fixture(6);
    let mut sent: Vec<Batch> = (0..5).map(|_| f.take()).collect();
    assert!(!f.may_send());
    f.take_answer(sent.remove(0), written());
    assert!(f.may_send());
}
