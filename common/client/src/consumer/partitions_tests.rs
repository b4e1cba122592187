use std::time::Duration;

use bytes::Bytes;
use protocol::records::{BatchBuilder, Compression};

use super::*;

const SPACE: usize = 1000;
const TOPIC: Uuid = Uuid([1; 16]);
/// Id of the recreated topic.
const NEXT: Uuid = Uuid([2; 16]);

/// Returns freshly fetched metadata.
fn named(topic_id: Uuid, epoch: i32) -> Option<Leadership> {
    let fetched = Instant::now() + Duration::from_secs(1);
    Some(Leadership { topic_id, leader: Some(1), epoch, fetched })
}

fn id(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

fn fetched(base_offset: i64, count: usize) -> Fetched {
    fetched_of(-1, base_offset, count)
}

fn fetched_of(epoch: i32, base_offset: i64, count: usize) -> Fetched {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_partition_leader_epoch(epoch);
    builder.set_base_offset(base_offset);
    for _ in 0..count {
        builder.append(1, None, Some(b"value"), &[]).unwrap();
    }
    Fetched::new(builder.build().unwrap(), Vec::new())
}

/// Partitions 0, 1, … at offset 0.
fn partitions(count: i32) -> Partitions {
    let mut partitions = Partitions::default();
    partitions.set(&(0..count).map(id).collect::<Vec<_>>(), true);
    for (context, start) in partitions.begin_offset_lookups(Instant::now()) {
        assert_eq!(start, Start::Committed);
        partitions.set_position(&context, (0, -1));
    }
    partitions
}

fn fetch(partitions: &mut Partitions) -> Vec<FetchContext> {
    let (contexts, _) = partitions.fetchable(SPACE, Instant::now());
    partitions.set_in_flight(&contexts);
    contexts
}

fn offsets(partitions: &mut Partitions, max: usize) -> Vec<(i32, i64)> {
    let records =
        partitions.take_records::<crate::ConsumerRecord>(max, &ConsumerConfig::default()).unwrap();
    records.iter().map(|r| (r.partition, r.offset)).collect()
}

#[test]
fn fetch_offset_advances_independently_of_position() {
    let mut p = partitions(1);
    let contexts = fetch(&mut p);
    assert!(fetch(&mut p).is_empty(), "one fetch at a time");
    p.on_fetched(&contexts[0], fetched(0, 3));
    assert_eq!(fetch(&mut p)[0].offset, 3);
    assert_eq!(p.position(&id(0)), Some(0));
    assert_eq!(offsets(&mut p, 2), [(0, 0), (0, 1)]);
    assert_eq!(p.position(&id(0)), Some(2));
}

#[test]
fn discards_response_from_before_seek_or_reassignment() {
    let mut p = partitions(2);
    let contexts = fetch(&mut p);
    p.seek(&id(0), 10, -1).unwrap();
    p.set(&[id(0)], true);
    p.set(&[id(0), id(1)], true);
    for context in &contexts {
        p.on_fetched(context, fetched(0, 3));
    }
    assert!(offsets(&mut p, 10).is_empty());
    assert_eq!((p.position(&id(0)), p.position(&id(1))), (Some(10), None));
    let next = fetch(&mut p);
    assert_eq!((next.len(), next[0].offset), (1, 10));
}

#[test]
fn full_partition_is_not_fetched_and_paused_one_is_not_polled() {
    let mut p = partitions(2);
    p.update_leaders(|_| named(TOPIC, 0));
    for context in fetch(&mut p) {
        p.on_fetched(&context, fetched(0, 100));
    }
    let (contexts, full) = p.fetchable(SPACE, Instant::now());
    assert_eq!((contexts, full), (vec![], HashSet::from([1])));
    p.set_paused(&[id(0)], true);
    assert!(offsets(&mut p, 1000).iter().all(|(partition, _)| *partition == 1));
    p.set_paused(&[id(0)], false);
    assert_eq!(offsets(&mut p, 1000).len(), 100);
}

#[test]
fn paused_partition_shortens_the_wait_for_its_leader() {
    let mut p = partitions(2);
    p.update_leaders(|_| named(TOPIC, 0));
    p.set_paused(&[id(0)], true);
    let (contexts, skipped) = p.fetchable(SPACE, Instant::now());
    assert_eq!((contexts.len(), skipped), (1, HashSet::from([1])));
}

#[test]
fn polls_partitions_round_robin() {
    let mut p = partitions(3);
    for context in fetch(&mut p) {
        p.on_fetched(&context, fetched(0, 4));
    }
    let first: Vec<i32> = (0..3).map(|_| offsets(&mut p, 2)[0].0).collect();
    assert_eq!(first, [0, 1, 2]);
}

#[test]
fn drains_buffer_before_offset_reset() {
    let mut p = partitions(1);
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched(0, 2));
    let contexts = fetch(&mut p);
    p.on_out_of_range(&contexts[0]);
    assert!(p.begin_offset_lookups(Instant::now()).is_empty());
    assert_eq!(offsets(&mut p, 10).len(), 2);
    assert_eq!(p.begin_offset_lookups(Instant::now())[0].1, Start::OutOfRange);
}

#[test]
fn failed_fetch_backs_off() {
    let mut p = partitions(1);
    let now = Instant::now();
    let later = now + Duration::from_secs(5);
    let contexts = fetch(&mut p);
    p.on_failure(&contexts[0], now, later);
    assert!(p.fetchable(SPACE, now).0.is_empty());
    assert_eq!(p.next_delay(now), Some(later));
    assert_eq!(p.fetchable(SPACE, later).0.len(), 1);
}

#[test]
fn ignores_unassigned_partition() {
    let mut p = partitions(1);
    assert!(matches!(p.seek(&id(7), 0, -1), Err(ConsumeError::NotAssigned(_))));
    let context = FetchContext { partition: id(7), ..fetch(&mut p).remove(0) };
    p.on_fetched(&context, Fetched::new(Bytes::new(), Vec::new()));
    assert_eq!(p.ids(), [id(0)]);
}

/// Sends a fetch of the only partition, which fails.
fn fail_fetch(p: &mut Partitions) {
    let now = Instant::now();
    let contexts = fetch(p);
    assert_eq!(contexts.len(), 1);
    p.on_failure(&contexts[0], now, now);
}

#[test]
fn position_does_not_carry_over_to_recreated_topic() {
    let mut p = partitions(1);
    p.update_leaders(|_| named(TOPIC, 0));
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched(0, 3));
    assert_eq!(offsets(&mut p, 2), [(0, 0), (0, 1)]);
    // The topic is gone for a moment.
    fail_fetch(&mut p);
    p.update_leaders(|_| None);
    assert_eq!((p.position(&id(0)), p.topic_id(&id(0))), (Some(2), Some(TOPIC)));
    p.update_leaders(|_| named(NEXT, 0));
    assert_eq!((p.position(&id(0)), p.topic_id(&id(0))), (None, Some(TOPIC)));
    assert!(offsets(&mut p, 9).is_empty(), "the rest of the old topic is not given out");
    let (context, start) = p.begin_offset_lookups(Instant::now()).remove(0);
    assert_eq!((start, context.topic_id), (Start::NewTopic, NEXT));
    p.set_position(&context, (0, -1));
    // Commits apply to the old topic until records of the new one are polled.
    assert_eq!((p.position(&id(0)), p.topic_id(&id(0))), (Some(0), Some(TOPIC)));
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched(0, 1));
    assert_eq!(offsets(&mut p, 9), [(0, 0)]);
    assert_eq!((p.position(&id(0)), p.topic_id(&id(0))), (Some(1), Some(NEXT)));
}

#[test]
fn stale_metadata_does_not_revert_to_deleted_topic() {
    let mut p = partitions(1);
    p.update_leaders(|_| named(NEXT, 0));
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched(0, 3));
    // Neither its records nor its leader epoch are used.
    p.update_leaders(|_| named(TOPIC, 7));
    let contexts = fetch(&mut p);
    let ticket = (contexts[0].topic_id, contexts[0].leader_epoch, contexts[0].offset);
    assert_eq!(ticket, (NEXT, 0, 3));
    p.on_fetched(&contexts[0], fetched(3, 1));
    p.update_leaders(|_| named(NEXT, 1));
    assert_eq!(fetch(&mut p)[0].leader_epoch, 1);
    assert_eq!(offsets(&mut p, 9).len(), 4);
}

#[test]
fn response_without_ids_does_not_confirm_deleted_topic() {
    let mut p = partitions(1);
    p.update_leaders(|_| named(TOPIC, 0));
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched(0, 3));
    p.mark_topic_unconfirmed(&contexts[0], Instant::now());
    p.update_leaders(|_| named(NEXT, 0));
    assert_eq!(p.begin_offset_lookups(Instant::now())[0].1, Start::NewTopic);
}

#[test]
fn consumer_started_on_deleted_topic_switches_to_recreated_one() {
    let mut p = Partitions::default();
    p.set(&[id(0)], true);
    // Without a position, the latest metadata wins.
    for topic in [NEXT, TOPIC, NEXT] {
        p.update_leaders(|_| named(topic, 0));
        assert_eq!(p.topic_id(&id(0)), Some(topic));
    }
    let (context, start) = p.begin_offset_lookups(Instant::now()).remove(0);
    assert_eq!((context.topic_id, start), (NEXT, Start::Committed));
    // With a position, the topic changes once its leader rejects a fetch.
    p.set_position(&context, (5, -1));
    for topic in [TOPIC, NEXT] {
        let before = Instant::now();
        fail_fetch(&mut p);
        p.update_leaders(|_| named(topic, 0).map(|named| Leadership { fetched: before, ..named }));
        assert!(
            p.begin_offset_lookups(Instant::now()).is_empty(),
            "the response is older than the error"
        );
        p.update_leaders(|_| named(topic, 0));
        let (context, start) = p.begin_offset_lookups(Instant::now()).remove(0);
        assert_eq!((context.topic_id, start), (topic, Start::NewTopic));
        p.set_position(&context, (0, -1));
    }
}

#[test]
fn validates_position_after_leader_change() {
    let now = Instant::now();
    let mut p = partitions(1);
    p.update_leaders(|_| named(TOPIC, 3));
    let contexts = fetch(&mut p);
    assert_eq!(contexts[0].leader_epoch, 3);
    p.on_fetched(&contexts[0], fetched_of(3, 0, 5));
    assert_eq!(offsets(&mut p, 4).len(), 4);
    p.update_leaders(|_| named(TOPIC, 3));
    assert!(p.begin_validations(now).is_empty(), "the same leader");

    p.update_leaders(|_| named(TOPIC, 4));
    assert!(fetch(&mut p).is_empty(), "nothing is fetched before it is asked");
    let (context, read) = p.begin_validations(now).remove(0);
    assert_eq!((context.offset, context.leader_epoch, read), (5, 4, 3));
    p.complete_validation(&context, 5);
    assert_eq!(fetch(&mut p)[0].offset, 5);
    assert_eq!(offsets(&mut p, 9), [(0, 4)], "what was fetched stays");

    p.update_leaders(|_| named(TOPIC, 6));
    // The old leader's response arrives late.
    p.on_fetched(&contexts[0], Fetched::new(Bytes::new(), Vec::new()));
    let (context, _) = p.begin_validations(now).remove(0);
    p.update_leaders(|_| named(TOPIC, 7));
    p.complete_validation(&context, 2);
    assert_eq!(p.position(&id(0)), Some(2), "what is behind it is lost");
    assert!(fetch(&mut p).is_empty(), "the next leader was not queried yet");
    let (context, _) = p.begin_validations(now).remove(0);
    p.complete_validation(&context, 2);
    assert_eq!(fetch(&mut p)[0].offset, 2);
}

#[test]
fn does_not_validate_epoch_from_before_position_jump() {
    let now = Instant::now();
    let mut p = partitions(1);
    p.update_leaders(|_| named(TOPIC, 3));
    let contexts = fetch(&mut p);
    p.on_fetched(&contexts[0], fetched_of(3, 0, 5));
    assert_eq!(offsets(&mut p, 9).len(), 5);
    let contexts = fetch(&mut p);
    p.on_out_of_range(&contexts[0]);
    let (context, start) = p.begin_offset_lookups(now).remove(0);
    assert_eq!(start, Start::OutOfRange);
    p.set_position(&context, (900, -1));
    // Its log has the end of epoch 3 long before 900.
    p.update_leaders(|_| named(TOPIC, 5));
    assert!(p.begin_validations(now).is_empty());
    assert_eq!(fetch(&mut p)[0].offset, 900);
}

#[test]
fn poll_returns_records_of_one_leader_epoch() {
    let mut p = partitions(1);
    assert_eq!(p.leader_epoch(&id(0)), None);
    for (epoch, offset) in [(3, 0), (3, 2), (5, 4)] {
        let contexts = fetch(&mut p);
        p.on_fetched(&contexts[0], fetched_of(epoch, offset, 2));
    }
    assert_eq!(offsets(&mut p, 9).len(), 4);
    assert_eq!(p.leader_epoch(&id(0)), Some(3));
    assert_eq!(offsets(&mut p, 9), [(0, 4), (0, 5)]);
    assert_eq!(p.leader_epoch(&id(0)), Some(5));
}

#[test]
fn poll_visits_each_partition_once() {
    for count in 2..6 {
        let mut p = partitions(count);
        for (epoch, offset) in [(3, 0), (5, 1)] {
            for context in fetch(&mut p) {
                p.on_fetched(&context, fetched_of(epoch, offset, 1));
            }
        }
        assert_eq!(offsets(&mut p, 99), (0..count).map(|i| (i, 0)).collect::<Vec<_>>());
        assert!((0..count).all(|i| p.leader_epoch(&id(i)) == Some(3)));
    }
}

#[test]
fn validates_position_after_seek_with_epoch() {
    let now = Instant::now();
    let mut p = partitions(1);
    p.seek(&id(0), 900, 3).unwrap();
    p.update_leaders(|_| named(TOPIC, 5));
    let (context, read) = p.begin_validations(now).remove(0);
    assert_eq!((context.offset, read), (900, 3));
    p.complete_validation(&context, 0);
    assert_eq!(fetch(&mut p)[0].offset, 0, "its log has begun again");
    // Also when the leader is known already.
    p.seek(&id(0), 900, 4).unwrap();
    assert_eq!(p.begin_validations(now).len(), 1);
    for epoch in [5, -1] {
        p.seek(&id(0), 900, epoch).unwrap();
        assert!(p.begin_validations(now).is_empty(), "epoch {epoch}");
    }
}

#[test]
fn stale_leader_does_not_reset_position() {
    let now = Instant::now();
    let mut p = Partitions::default();
    p.set(&[id(0)], true);
    let led = |leader, epoch| {
        move |_: &TopicPartition| {
            named(TOPIC, epoch).map(|named| Leadership { leader: Some(leader), ..named })
        }
    };
    p.update_leaders(led(1, 5));
    let (context, _) = p.begin_offset_lookups(now).remove(0);
    // Committed by a member that has read from the next leader already.
    p.set_position(&context, (100, 6));
    let contexts = fetch(&mut p);
    assert_eq!((contexts[0].leader, contexts[0].offset), (Some(1), 100));
    assert!(!p.on_out_of_range(&contexts[0]));
    assert!(p.begin_offset_lookups(now).is_empty());
    assert_eq!(p.position(&id(0)), Some(100));
    p.update_leaders(led(2, 6));
    let contexts = fetch(&mut p);
    assert_eq!((contexts[0].leader, contexts[0].offset), (Some(2), 100));
    // This leader is current.
    assert!(p.on_out_of_range(&contexts[0]));
    assert_eq!(p.begin_offset_lookups(now)[0].1, Start::OutOfRange);
}

#[test]
fn tracks_leader_epoch_of_marker() {
    let mut p = partitions(1);
    let context = fetch(&mut p).remove(0);
    p.on_fetched(&context, fetched_of(3, 0, 10));
    assert_eq!(offsets(&mut p, 100).len(), 10);
    assert_eq!((p.epoch_before(&id(0), 10), p.positions()[0].leader_epoch), (3, 3));
    let mut marker = BatchBuilder::new(Compression::None);
    marker.set_partition_leader_epoch(5);
    marker.set_base_offset(10);
    marker.set_producer(1, 0, 0);
    marker.set_transactional(true);
    marker.set_control(true);
    marker.append(1, Some(b"key"), Some(b"value"), &[]).unwrap();
    let context = fetch(&mut p).remove(0);
    p.on_fetched(&context, Fetched::new(marker.build().unwrap(), Vec::new()));
    assert_eq!(offsets(&mut p, 100), []);
    let position = p.positions().remove(0);
    assert_eq!((position.offset, position.leader_epoch), (11, 5));
    assert_eq!((p.epoch_before(&id(0), 11), p.epoch_before(&id(0), 10)), (5, 3));
    assert_eq!(p.leader_epoch(&id(0)), Some(3), "of the records that were given out");
}

#[test]
fn rotates_first_partition_of_fetch() {
    let mut p = partitions(3);
    let mut first = Vec::new();
    for _ in 0..6 {
        let contexts = fetch(&mut p);
        first.push(contexts[0].partition.partition);
        contexts.iter().for_each(|context| p.on_fetched(context, Fetched::default()));
    }
    assert_eq!(first, [0, 1, 2, 0, 1, 2]);
}
