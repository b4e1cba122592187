use protocol::records::{Batch, BatchBuilder, BatchHeader, Compression, TransactionMarker};

use super::*;

fn batch(id: i64, epoch: i16, sequence: i32, records: i32, offset: i64) -> BatchHeader {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(id, epoch, sequence);
    builder.set_base_offset(offset);
    for _ in 0..records {
        builder.append(1, None, None, &[]).unwrap();
    }
    *Batch::parse(&builder.build().unwrap()).unwrap().header()
}

fn seen(headers: &[BatchHeader]) -> Producers {
    let mut producers = Producers::default();
    for header in headers {
        assert_eq!(producers.check(header), Ok(SequenceCheck::Append));
        producers.update(header, None, 0);
    }
    producers
}

#[test]
fn detects_duplicates_of_last_five_batches() {
    let headers: Vec<_> = (0..7).map(|i| batch(1, 0, i * 2, 2, i64::from(i) * 2)).collect();
    let producers = seen(&headers);
    for header in &headers[2..] {
        let duplicate = SequenceCheck::Duplicate { base_offset: header.base_offset, timestamp: 1 };
        assert_eq!(producers.check(header), Ok(duplicate));
    }
    let forgotten = producers.check(&headers[1]);
    assert_eq!(forgotten, Err(SequenceError::OutOfOrder { producer_id: 1, got: 2, expected: 14 }));
}

#[test]
fn rejects_sequence_gap_and_accepts_next_sequence() {
    let producers = seen(&[batch(1, 0, 0, 3, 0)]);
    assert_eq!(producers.check(&batch(1, 0, 3, 1, 0)), Ok(SequenceCheck::Append));
    let gap = SequenceError::OutOfOrder { producer_id: 1, got: 4, expected: 3 };
    assert_eq!(producers.check(&batch(1, 0, 4, 1, 0)), Err(gap));
}

#[test]
fn fences_old_epoch_and_starts_new_epoch_at_zero() {
    let producers = seen(&[batch(1, 3, 0, 1, 0)]);
    let old = SequenceError::OldEpoch { producer_id: 1, got: 2, current: 3 };
    assert_eq!(producers.check(&batch(1, 2, 1, 1, 0)), Err(old));
    assert_eq!(producers.check(&batch(1, 4, 0, 1, 0)), Ok(SequenceCheck::Append));
    assert!(producers.check(&batch(1, 4, 1, 1, 0)).is_err());
}

#[test]
fn unknown_producer_may_start_at_any_sequence() {
    assert_eq!(seen(&[]).check(&batch(9, 5, 77, 1, 0)), Ok(SequenceCheck::Append));
}

#[test]
fn state_before_an_offset_has_only_the_earlier_batches() {
    let headers =
        [batch(1, 0, 0, 1, 0), batch(2, 0, 0, 2, 1), batch(2, 0, 2, 1, 3), batch(3, 0, 0, 1, 4)];
    assert_eq!(seen(&headers).before(3), seen(&headers[..2]));
}

#[test]
fn sequences_wrap() {
    let producers = seen(&[batch(1, 0, i32::MAX, 1, 0)]);
    assert_eq!(producers.check(&batch(1, 0, 0, 1, 1)), Ok(SequenceCheck::Append));
    let across = batch(2, 0, i32::MAX, 3, 0);
    let producers = seen(&[across]);
    let duplicate = SequenceCheck::Duplicate { base_offset: 0, timestamp: 1 };
    assert_eq!(producers.check(&across), Ok(duplicate));
    assert_eq!(producers.check(&batch(2, 0, 2, 1, 3)), Ok(SequenceCheck::Append));
}

/// Expiry uses the broker's clock because batch timestamps can be arbitrary.
#[test]
fn idle_producers_expire() {
    let mut producers = seen(&[batch(1, 0, 0, 1, 0)]);
    producers.expire(1_000, 2_000);
    assert_eq!(producers.len(), 1);
    producers.expire(2_000, 2_000);
    assert!(producers.is_empty());
}

fn transactional(id: i64, epoch: i16, sequence: i32, offset: i64) -> BatchHeader {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(id, epoch, sequence);
    builder.set_base_offset(offset);
    builder.set_transactional(true);
    builder.append(1, None, None, &[]).unwrap();
    *Batch::parse(&builder.build().unwrap()).unwrap().header()
}

fn end(producers: &mut Producers, id: i64, epoch: i16, offset: i64) {
    let marker = TransactionMarker { coordinator_epoch: 5, is_commit: true };
    let batch = Batch::parse(&marker.batch(id, epoch, 9).unwrap()).unwrap();
    let header = BatchHeader { base_offset: offset, ..*batch.header() };
    producers.update(&header, Some(marker), 0);
}

const NO_TRANSACTION: Result<SequenceCheck, SequenceError> =
    Err(SequenceError::NoTransaction { producer_id: 1 });

#[test]
fn verifies_only_first_batch_of_transaction() {
    let mut producers = Producers::default();
    let first = transactional(1, 0, 0, 0);
    let second = transactional(1, 0, 1, 1);
    assert_eq!(producers.check(&first), NO_TRANSACTION);
    let shown = producers.begin_verification(1, (0, 0), false, 0).unwrap();
    assert_eq!(producers.check(&first), NO_TRANSACTION, "it has to be shown");
    assert_eq!(producers.check_verified(&first, shown), Ok(SequenceCheck::Append));
    producers.update(&first, None, 0);
    assert_eq!(producers.begin_verification(1, (0, 1), false, 0), Ok(None));
    assert_eq!(producers.check(&second), Ok(SequenceCheck::Append));
}

/// If the transaction aborted after the coordinator responded, the append would leave a hanging
/// transaction.
#[test]
fn intervening_marker_invalidates_verification() {
    let mut producers = Producers::default();
    let shown = producers.begin_verification(1, (0, 0), false, 0).unwrap();
    end(&mut producers, 1, 0, 0);
    assert_eq!(producers.check_verified(&transactional(1, 0, 0, 1), shown), NO_TRANSACTION);
    let again = producers.begin_verification(1, (0, 0), false, 0).unwrap();
    assert_eq!(producers.check_verified(&transactional(1, 0, 0, 1), shown), NO_TRANSACTION);
    let passes = producers.check_verified(&transactional(1, 0, 0, 1), again);
    assert_eq!(passes, Ok(SequenceCheck::Append));
}

/// The first batch got a retriable error and is retried.
#[test]
fn later_batch_cannot_overtake_first_verified_batch() {
    let mut producers = Producers::default();
    let shown = producers.begin_verification(1, (0, 0), false, 0).unwrap();
    assert_eq!(producers.begin_verification(1, (0, 1), false, 0), Ok(shown));
    let early = producers.check_verified(&transactional(1, 0, 1, 0), shown);
    let expected = SequenceError::OutOfOrder { producer_id: 1, got: 1, expected: 0 };
    assert_eq!(early, Err(expected));
    // With an epoch per transaction, the sequence starts at zero whichever batch was verified.
    let shown = producers.begin_verification(2, (0, 3), true, 0).unwrap();
    let expected = SequenceError::OutOfOrder { producer_id: 2, got: 3, expected: 0 };
    assert_eq!(producers.check_verified(&transactional(2, 0, 3, 0), shown), Err(expected));
}

#[test]
fn markers_are_fenced_by_both_epochs() {
    let mut producers = Producers::default();
    producers.update(&transactional(1, 3, 0, 0), None, 0);
    let check = |producers: &Producers, epoch, coordinator_epoch, version| {
        let marker = TransactionMarker { coordinator_epoch, is_commit: true };
        producers.check_marker(1, epoch, &marker, version)
    };
    let old = |got, current| Err(MarkerError::OldEpoch { producer_id: 1, got, current });
    assert_eq!(check(&producers, 2, 5, 1), old(2, 3));
    assert_eq!(check(&producers, 3, 5, 1), Ok(()));
    assert_eq!(check(&producers, 3, 5, 2), old(3, 3), "the end of a transaction raises the epoch");
    assert_eq!(check(&producers, 4, 5, 2), Ok(()));
    end(&mut producers, 1, 4, 1);
    assert_eq!(check(&producers, 4, 5, 2), Ok(()), "it is sent again");
    let old = MarkerError::OldCoordinator { producer_id: 1, got: 4, current: 5 };
    assert_eq!(check(&producers, 4, 4, 2), Err(old));
}

#[test]
fn undecided_or_uncommitted_transactions_are_unstable() {
    let mut producers = Producers::default();
    producers.update(&transactional(1, 0, 0, 10), None, 0);
    producers.update(&transactional(2, 0, 0, 11), None, 0);
    end(&mut producers, 1, 0, 12);
    assert_eq!(producers.first_unstable(12), Some(10), "the marker may still be lost");
    assert_eq!(producers.first_unstable(13), Some(11));
    producers.committed(13);
    end(&mut producers, 2, 0, 13);
    assert_eq!(producers.first_unstable(13), Some(11));
    assert_eq!(producers.first_unstable(14), None);
}

#[test]
fn producer_with_open_transaction_does_not_expire() {
    let mut producers = seen(&[batch(2, 0, 0, 1, 0)]);
    producers.update(&transactional(1, 0, 0, 1), None, 0);
    producers.expire(i64::MAX, 1);
    assert_eq!(producers.states().map(|state| state.producer_id).collect::<Vec<_>>(), [1]);
    end(&mut producers, 1, 0, 2);
    producers.expire(i64::MAX, 1);
    assert!(producers.is_empty());
}
