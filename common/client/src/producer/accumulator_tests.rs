use super::*;
use crate::cluster::{PartitionMetadata, TopicMetadata};
use crate::{ApiError, ProducerRecord};

const OLD: Uuid = Uuid([1; 16]);
const NEW: Uuid = Uuid([2; 16]);

/// Returns metadata for the topic `t`.
fn metadata(id: Uuid, partitions: i32, at: Instant) -> Snapshot {
    let partition = |id| PartitionMetadata {
        id,
        leader: 1,
        leader_epoch: 0,
        replicas: vec![1],
        isr: vec![1],
        offline: Vec::new(),
    };
    let partitions = (0..partitions).map(partition).collect();
    Snapshot::of_topic(TopicMetadata { name: "t".into(), id, internal: false, partitions }, at)
}

/// Returns an accumulator with a record for partition 2, and the current time.
fn with_record(topic_id: Uuid) -> (Accumulator, Instant) {
    let config = ProducerConfig { idempotent: false, linger_ms: 0, ..ProducerConfig::default() };
    let mut accumulator = Accumulator::new(&config, Gaps::Allowed);
    let record = ProducerRecord::new("t", "v");
    let queue = accumulator.queue_of(TopicPartition::new("t", 2));
    assert!(accumulator.append(queue, topic_id, (&record, 0), 10).is_ok());
    (accumulator, Instant::now())
}

#[test]
fn briefly_stale_metadata_does_not_fail_records() {
    let (mut accumulator, now) = with_record(NEW);
    let drained = accumulator.drain(&metadata(OLD, 1, now), now, |_| true);
    assert!(drained.finished.is_empty());
    assert!(drained.leaderless.contains("t"));
    let drained = accumulator.drain(&metadata(NEW, 3, now), now, |_| true);
    assert_eq!(drained.requests[&1].len(), 1);
}

#[test]
fn record_fails_when_recreated_topic_lacks_its_partition() {
    let (mut accumulator, start) = with_record(OLD);
    let mut finished_at = |fetched_s, now_s| {
        let at = |seconds| start + Duration::from_secs(seconds);
        let drained = accumulator.drain(&metadata(NEW, 1, at(fetched_s)), at(now_s), |_| true);
        drained.finished.len()
    };
    assert_eq!(finished_at(0, 0), 0);
    assert_eq!(finished_at(4, 4), 0);
    assert_eq!(finished_at(4, 9), 0, "no broker has said it since");
    assert_eq!(finished_at(9, 9), 1);
}

#[test]
fn single_in_flight_preserves_order_across_leader_change() {
    let config = ProducerConfig {
        idempotent: false,
        max_in_flight: 1,
        batch_size_bytes: 1,
        ..ProducerConfig::default()
    };
    let mut accumulator = Accumulator::new(&config, Gaps::Allowed);
    let queue = accumulator.queue_of(TopicPartition::new("t", 0));
    for _ in 0..2 {
        assert!(accumulator.append(queue, OLD, (&ProducerRecord::new("t", "v"), 0), 10).is_ok());
    }
    let now = Instant::now();
    let snapshot = metadata(OLD, 1, now);
    // The leader is always free, as a new one is.
    let next = |accumulator: &mut Accumulator| {
        accumulator.drain(&snapshot, now, |_| true).requests.into_values().flatten().next()
    };
    let written = SendResult::Written { base_offset: 0, append_time_ms: None };
    for result in [SendResult::Failed { error: "gone".to_owned(), maybe_written: true }, written] {
        let (partition, batch) = next(&mut accumulator).unwrap();
        assert_eq!(batch.number, 0);
        assert!(next(&mut accumulator).is_none());
        accumulator.handle_response(&partition, batch, result, now);
    }
    assert_eq!(next(&mut accumulator).unwrap().1.number, 1);
}

#[test]
fn batches_shrink_after_the_topic_rejects_their_size() {
    let config = ProducerConfig { idempotent: false, linger_ms: 0, ..ProducerConfig::default() };
    let mut accumulator = Accumulator::new(&config, Gaps::Allowed);
    let queue = accumulator.queue_of(TopicPartition::new("t", 0));
    let record = ProducerRecord::new("t", vec![0; 100]);
    let count_batches = |accumulator: &mut Accumulator| {
        let append = |_| accumulator.append(queue, OLD, (&record, 0), 100).unwrap().location.batch;
        (0..20).map(append).collect::<HashSet<_>>().len()
    };
    assert_eq!(count_batches(&mut accumulator), 1);
    let now = Instant::now();
    let requests = accumulator.drain(&metadata(OLD, 1, now), now, |_| true).requests;
    let (partition, batch) = requests.into_values().flatten().next().unwrap();
    let too_large = SendResult::Rejected(ApiError::new(protocol::ErrorCode::MESSAGE_TOO_LARGE));
    accumulator.handle_response(&partition, batch, too_large, now);
    assert_eq!(count_batches(&mut accumulator), 2);
}
