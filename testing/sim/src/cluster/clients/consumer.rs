//! A consumer of one partition, which checks everything that it reads.

use std::collections::BTreeSet;

use protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use protocol::messages::fetch_response::PartitionData;
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::messages::{FetchRequest, ListOffsetsRequest};
use protocol::records::{TransactionMarker, batches};
use protocol::{ErrorCode, Str};

use super::{Client, Payload, are_writers_done, importer};
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, Key, one_in, pick, sleep_ms};

const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;

struct Consumer<'a> {
    world: &'a World,
    client: Client,
    topic: &'a str,
    key: Key,
    position: i64,
    is_read_committed: bool,
    /// The leader epoch and the high watermark of the last response from a current leader.
    last_reported: (i32, i64),
}

/// Consumes until the producers are done and every record is read.
pub(super) fn run(world: &World, topic: &str, index: i32) {
    loop {
        let Some((key, _)) = world.partition(topic, index) else {
            if are_writers_done(world) {
                return;
            }
            sleep_ms(100);
            continue;
        };
        let is_read_committed = world.plan.transactional_ids > 0 || world.plan.imports();
        let client = Client::default();
        let mut consumer = Consumer {
            world,
            client,
            topic,
            key,
            position: 0,
            is_read_committed,
            last_reported: (-1, 0),
        };
        while world.image().topic_by_id(&key.0).is_some() {
            let end = world.checker.borrow().committed_end(key);
            if are_writers_done(world) && consumer.position == end {
                return;
            }
            match consumer.poll() {
                Some(()) => sleep_ms(fastrand::u64(..if world.is_healed() { 20 } else { 300 })),
                None => consumer.client.back_off(),
            }
        }
    }
}

impl Consumer<'_> {
    fn poll(&mut self) -> Option<()> {
        let (world, (topic_id, partition)) = (self.world, self.key);
        let (_, image) = world.partition(self.topic, partition)?;
        let leader = self.client.leader(world, self.topic, partition);
        if self.topic == DATA_TOPIC && !world.plan.unclean && one_in(3) {
            self.check_end_offset(leader, image.leader_epoch);
        }
        let from_follower = !world.is_healed() && one_in(5);
        let machine = if from_follower { pick(&image.replicas) as usize } else { leader };
        let partitions = vec![FetchPartition {
            partition,
            fetch_offset: self.position,
            partition_max_bytes: world.plan.fetch_bytes,
            ..Default::default()
        }];
        let request = FetchRequest {
            max_wait_ms: 300,
            min_bytes: 1,
            isolation_level: self.is_read_committed.into(),
            topics: vec![FetchTopic { topic_id, partitions, ..Default::default() }],
            ..Default::default()
        };
        let epoch = world.leader_epoch(machine, self.key);
        let response = self.client.call(machine, 16, &request)?;
        let data = response.responses.into_iter().next()?.partitions.pop()?;
        match ErrorCode(data.error_code) {
            ErrorCode::NONE => {
                if let Some(epoch) = epoch
                    && world.leader_epoch(machine, self.key) == Some(epoch)
                {
                    self.check_high_watermark(epoch, data.high_watermark);
                }
                self.check_records(data);
                world.resizes.record_consumer_position(self.key, self.position);
            }
            // A replica that is behind reports it too.
            ErrorCode::OFFSET_OUT_OF_RANGE if world.plan.drops_records() => {
                self.position = self.list_offset(leader, -1, EARLIEST)?;
            }
            ErrorCode::CORRUPT_MESSAGE => panic!("{:?} has lost {}", self.key, self.position),
            _ => return None,
        }
        Some(())
    }

    /// Checks that a leader's high watermark does not decrease within its epoch.
    fn check_high_watermark(&mut self, epoch: i32, high_watermark: i64) {
        let reported = (epoch, high_watermark);
        let before = std::mem::replace(&mut self.last_reported, reported);
        assert!(reported >= before, "{:?} reports {reported:?} after {before:?}", self.key);
    }

    fn check_records(&mut self, data: PartitionData) {
        let world = self.world;
        let key = self.key;
        let mut checker = self.world.checker.borrow_mut();
        let stable = data.last_stable_offset;
        let end = data.high_watermark;
        let committed = checker.history(key).highest_end();
        assert!(stable <= end && end <= committed, "{key:?} reports {stable} and {end}");
        let bytes = data.records.as_bytes().cloned().unwrap_or_default();
        let mut aborted = data.aborted_transactions.unwrap_or_default();
        let mut aborting = BTreeSet::new();
        for batch in batches(bytes).flatten() {
            let header = batch.header();
            let position = self.position;
            assert!(batch.verify_crc().is_ok(), "a fetch at {position} of {key:?} is damaged");
            let base = header.base_offset;
            let next = header.next_offset();
            let may_have_gaps =
                world.plan.archive.is_some() && checker.history(key).contents.may_have_gaps;
            let ends_gap = (world.plan.imports() && importer::ends_gap(&batch))
                || (may_have_gaps && header.is_control());
            let is_read_early = if ends_gap {
                next > committed
            } else {
                !checker.history(key).contains(base, header.crc)
            };
            assert!(!is_read_early, "{base} of {key:?} is read early");
            let begun = aborted.extract_if(.., |transaction| transaction.first_offset < next);
            aborting.extend(begun.map(|transaction| transaction.producer_id));
            if TransactionMarker::of(&batch).is_some_and(|marker| !marker.is_commit) {
                aborting.remove(&header.producer_id);
            }
            let is_visible = next > position && !aborting.contains(&header.producer_id);
            if world.plan.imports() {
                importer::check_consumed(header, position, is_visible);
            } else {
                assert!(
                    base <= position || may_have_gaps,
                    "a fetch at {position} of {key:?} skips to {base}"
                );
                if header.is_transactional() && is_visible {
                    for Payload { transaction: (number, record), .. } in Payload::of_batch(&batch) {
                        checker.transactions.read(number as usize, record);
                    }
                }
            }
            world.count("consumed batches");
            self.position = next.max(position);
        }
    }

    /// Checks that a leader reports no lower end offset than its predecessors (KIP-207), and only
    /// to a client that knows its epoch.
    fn check_end_offset(&mut self, leader: usize, epoch: i32) {
        if one_in(10) {
            let end = self.list_offset(leader, i32::MAX, LATEST);
            return assert_eq!(end, None, "broker {leader} accepts an unknown leader epoch");
        }
        let Some(end) = self.list_offset(leader, epoch, LATEST) else { return };
        let before = self.world.checker.borrow_mut().history(self.key).end_before(epoch);
        assert!(end >= before, "the leader of epoch {epoch} reports {end} after {before}");
    }

    fn list_offset(&mut self, leader: usize, epoch: i32, timestamp: i64) -> Option<i64> {
        list_offset(&mut self.client, leader, (self.topic, self.key.1), epoch, timestamp)
    }
}

pub(super) fn list_offset(
    client: &mut Client,
    leader: usize,
    (topic, partition_index): (&str, i32),
    current_leader_epoch: i32,
    timestamp: i64,
) -> Option<i64> {
    let partitions =
        vec![ListOffsetsPartition { partition_index, current_leader_epoch, timestamp }];
    let topics = vec![ListOffsetsTopic { name: Str::copy(topic), partitions }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let result = client.call(leader, 8, &request)?.topics.pop()?.partitions.pop()?;
    (result.error_code == 0).then_some(result.offset)
}
