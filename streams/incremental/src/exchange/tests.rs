use sql_types::{Datum, Timestamp};

use super::*;
use crate::encoding::write_integer;
use crate::operator::Failures;
use crate::{Batch, Cause, ExchangeId, Failure, MemoryStorage, NodeId, Outputs, SinkId, StoreId};

#[derive(Default)]
struct Records(Vec<Vec<u8>>);

impl Outputs for Records {
    fn send(&mut self, _: ExchangeId, _: u32, record: &[u8]) {
        self.0.push(record.to_vec());
    }

    fn write(&mut self, _: SinkId, _: &Batch) {}

    fn fail(&mut self, _: NodeId, _: Failure) {}
}

/// Returns a record with one watermark, and a row for each time.
fn record(writer: i64, watermark: i64, times: &[i64]) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    for integer in [writer, 1, watermark] {
        write_integer(integer, &mut bytes);
    }
    for time in times {
        write_integer(1, &mut bytes);
        sql_types::row::encode(&Datum::Timestamp(Timestamp(*time)), &mut bytes);
    }
    bytes
}

fn merge(receiver: &mut Receiver, storage: &mut MemoryStorage) -> Option<i64> {
    let mut watermarks = [None];
    receiver.flush(&mut watermarks, storage).unwrap();
    watermarks[0].map(|time| time.0)
}

#[test]
fn records_stay_within_the_limit_and_only_an_oversized_row_fails() {
    let mut sender = Sender::new(ExchangeId(0), Routing::Single, 0, 1, Vec::new(), 100);
    let mut rows = Batch::new(1);
    for length in [30, 31, 200, 32, 60, 60] {
        rows.push([Datum::from("x".repeat(length))], 1);
    }
    let mut failures = Failures::default();
    let mut records = Records::default();
    sender.push(&rows, &mut failures, &mut records);
    assert_eq!(failures.drain().count(), 1);

    let mut receiver = Receiver::new(1, Vec::new(), None);
    let mut received = Batch::new(1);
    for record in &records.0 {
        assert!(record.len() <= 100);
        receiver.receive(record, &mut received, &mut failures).unwrap();
    }
    let lengths = received.rows().map(|row| row.values[0].as_text().unwrap().len());
    // The last row waits for a flush.
    assert_eq!(lengths.collect::<Vec<_>>(), [30, 31, 32, 60]);
}

#[test]
fn update_stays_within_one_record() {
    let cases: [(usize, &[i64]); 4] = [
        (1 << 20, &[1, -1, 1]),
        (1 << 20, &[-1, -1, -1, 1, 1, 1, 1]),
        (1000, &[1, -1, 1]),
        (1000, &[-1, -1, 1, 1, 1]),
    ];
    for (record_bytes, weights) in cases {
        let mut sender = Sender::new(ExchangeId(0), Routing::Single, 0, 1, vec![], record_bytes);
        let mut records = Records::default();
        let mut failures = Failures::default();
        let mut random = fastrand::Rng::with_seed(1);
        for weight in weights.iter().cycle().take(5000) {
            let mut rows = Batch::new(1);
            rows.push([Datum::from("x".repeat(random.usize(..200)))], *weight);
            sender.push(&rows, &mut failures, &mut records);
        }
        assert!(records.0.len() > 20);
        for record in &records.0 {
            let mut rows = Batch::new(1);
            Receiver::new(1, Vec::new(), None).receive(record, &mut rows, &mut failures).unwrap();
            let unpaired = rows.rows().fold(0, |unpaired, row| (unpaired - row.weight).max(0));
            assert_eq!(unpaired, 0, "{record_bytes}, {weights:?}");
            assert!(record.len() <= record_bytes);
        }
    }
}

#[test]
fn update_after_many_deletions_stays_within_one_record() {
    for deletions in 0..20 {
        let mut sender = Sender::new(ExchangeId(0), Routing::Single, 0, 1, Vec::new(), 100);
        let mut rows = Batch::new(1);
        for weight in [vec![-1; deletions], vec![-1, 1]].concat() {
            rows.push([Datum::from("x".repeat(10))], weight);
        }
        let mut records = Records::default();
        let mut failures = Failures::default();
        sender.push(&rows, &mut failures, &mut records);
        let mut receiver = Receiver::new(1, Vec::new(), None);
        let mut received = Batch::new(1);
        for record in &records.0 {
            receiver.receive(record, &mut received, &mut failures).unwrap();
        }
        assert_ne!(received.len(), deletions + 1);
    }
}

#[test]
fn watermark_waits_for_all_active_writers_and_survives_a_restart() {
    let start = || Receiver::new(2, vec![0], Some(StoreId(0)));
    let mut storage = MemoryStorage::default();
    let mut failures = Failures::default();
    let mut rows = Batch::new(1);
    let mut receiver = start();
    assert_eq!(merge(&mut receiver, &mut storage), None);
    receiver.receive(&record(0, 20, &[]), &mut rows, &mut failures).unwrap();
    assert_eq!(merge(&mut receiver, &mut storage), None);
    receiver.set_idle(1);
    assert_eq!(merge(&mut receiver, &mut storage), None);
    receiver.set_idle(1);
    assert_eq!(merge(&mut receiver, &mut storage), Some(20));

    let mut receiver = start();
    assert_eq!(merge(&mut receiver, &mut storage), Some(20));
    receiver.receive(&record(1, 30, &[19, 20]), &mut rows, &mut failures).unwrap();
    assert_eq!(rows.len(), 1);
    assert_eq!(failures.drain().map(|failure| failure.cause).collect::<Vec<_>>(), [Cause::Late]);
    receiver.receive(&record(0, 40, &[]), &mut rows, &mut failures).unwrap();
    assert_eq!(merge(&mut receiver, &mut storage), Some(30));
}

#[test]
fn rejects_truncated_and_unknown_records() {
    let whole = record(0, 1, &[1 << 40]);
    for record in [&[][..], &[VERSION + 1, 0, 0], &whole[..whole.len() - 1]] {
        let mut receiver = Receiver::new(1, vec![0], None);
        assert!(receiver.receive(record, &mut Batch::new(1), &mut Failures::default()).is_err());
    }
}

#[test]
fn writer_that_resumes_first_does_not_make_the_backlog_of_another_late() {
    let mut receiver = Receiver::new(2, vec![0], Some(StoreId(0)));
    let mut storage = MemoryStorage::default();
    let mut failures = Failures::default();
    let mut rows = Batch::new(1);
    receiver.receive(&record(0, 20, &[]), &mut rows, &mut failures).unwrap();
    for writer in [0, 1, 0, 1] {
        receiver.set_idle(writer);
    }
    assert_eq!(merge(&mut receiver, &mut storage), Some(20));

    receiver.receive(&record(0, 90, &[]), &mut rows, &mut failures).unwrap();
    // This report is from a snapshot that preceded the record.
    receiver.set_idle(1);
    assert_eq!(merge(&mut receiver, &mut storage), Some(20));
    receiver.receive(&record(1, 30, &[25]), &mut rows, &mut failures).unwrap();
    assert_eq!(rows.len(), 1);
    assert_eq!(merge(&mut receiver, &mut storage), Some(30));
}

#[test]
fn late_retraction_is_reported_unless_it_is_a_version() {
    for has_versions in [false, true] {
        let mut receiver = Receiver::new(1, vec![0], Some(StoreId(0))).with_versions(has_versions);
        let mut failures = Failures::default();
        let mut rows = Batch::new(1);
        receiver.receive(&record(0, 20, &[]), &mut rows, &mut failures).unwrap();
        merge(&mut receiver, &mut MemoryStorage::default());
        let mut late = record(0, 20, &[]);
        write_integer(-1, &mut late);
        sql_types::row::encode(&Datum::Timestamp(Timestamp(5)), &mut late);
        receiver.receive(&late, &mut rows, &mut failures).unwrap();

        let kept = rows.last().map(|row| (row.values[0].as_timestamp().unwrap().0, row.weight));
        assert_eq!(kept, has_versions.then_some((20, -1)));
        assert_eq!(failures.drain().count(), usize::from(!has_versions));
    }
}
