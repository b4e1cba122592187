//! A member of a share group that works on one partition.

use protocol::messages::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use protocol::messages::share_fetch_response::PartitionData;
use protocol::messages::{ShareFetchRequest, ShareGroupHeartbeatRequest};
use protocol::records::{Record, batches};
use protocol::{ErrorCode, Str};

use super::{Client, are_writers_done};
use crate::cluster::checks::queues::{self, GROUP, LOCK_MS, is_poison};
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, Key, OFFSETS_TOPIC, one_in, pick, sleep_ms};

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

struct Worker<'a> {
    world: &'a World,
    key: Key,
    member_id: Str,
}

/// Works until every record of the partition is processed or has a dead letter.
pub(super) fn run(world: &World, index: i32) {
    let (key, _) = world.partition(DATA_TOPIC, index).expect("the topic is never deleted");
    let worker = Worker { world, key, member_id: fastrand::u64(..).to_string().into() };
    loop {
        worker.join();
        let mut client = Client::default();
        if worker.run_session(&mut client).is_some() {
            return;
        }
        client.back_off();
    }
}

impl Worker<'_> {
    /// Joins the group, which initializes its partitions. Leaders do not check assignments.
    fn join(&self) {
        let request = ShareGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.member_id.clone(),
            subscribed_topic_names: Some(vec![DATA_TOPIC.into()]),
            ..Default::default()
        };
        let mut client = Client::default();
        let coordinator = client.leader(self.world, OFFSETS_TOPIC, 0);
        client.call(coordinator, 1, &request);
    }

    /// Returns `None` if the session fails before the work is done.
    fn run_session(&self, client: &mut Client) -> Option<()> {
        let Self { world, key, .. } = *self;
        let leader = client.leader(world, DATA_TOPIC, key.1);
        let mut results = Vec::new();
        for session_epoch in 0.. {
            if are_writers_done(world) && queues::is_finished(world, key) {
                break;
            }
            let leader_epoch = world.leader_epoch(leader, key);
            let confirmations = world.checker.borrow().queues.confirmations();
            let mut response = client.call(leader, 2, &self.request(session_epoch, &results))?;
            ErrorCode(response.error_code).ok().ok()?;
            let data = response.responses.pop().and_then(|mut topic| topic.partitions.pop());
            assert!(data.is_some() || results.is_empty(), "acknowledgements have no result");
            let data = data.unwrap_or_default();
            for (offset, result) in results.drain(..) {
                if result != RELEASE && data.acknowledge_error_code == 0 {
                    world.count("confirmed acknowledgements");
                    world.checker.borrow_mut().queues.confirm(key, offset);
                }
            }
            ErrorCode(data.error_code).ok().ok()?;
            // A deposed leader delivers until its next write, and an unclean election reuses offsets.
            let is_checked = !world.plan.unclean && leader_epoch == world.leader_epoch(leader, key);
            for (record, count) in acquired(&data) {
                if let Some(epoch) = leader_epoch.filter(|_| is_checked) {
                    world.checker.borrow_mut().queues.check_delivery(
                        key,
                        record.offset,
                        epoch,
                        count,
                        confirmations,
                    );
                }
                results.extend(self.process(&record).map(|result| (record.offset, result)));
            }
            let stalls = !world.is_healed() && one_in(40);
            sleep_ms(if stalls { LOCK_MS } else { fastrand::u64(..30) });
        }
        Some(())
    }

    /// Returns the acknowledgement, or `None` to let the lock expire.
    fn process(&self, record: &Record) -> Option<i8> {
        if is_poison(record) {
            return Some(pick(&[RELEASE, RELEASE, REJECT]));
        }
        if !self.world.is_healed() && one_in(10) {
            return pick(&[Some(RELEASE), None]);
        }
        self.world.checker.borrow_mut().queues.processed.insert(record.value.clone());
        Some(ACCEPT)
    }

    fn request(&self, share_session_epoch: i32, results: &[(i64, i8)]) -> ShareFetchRequest {
        let batches = results.iter().map(|&(offset, result)| AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![result],
        });
        let partition = FetchPartition {
            partition_index: self.key.1,
            acknowledgement_batches: batches.collect(),
        };
        ShareFetchRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch,
            max_wait_ms: 200,
            min_bytes: pick(&[1, 1, 300]),
            max_bytes: 4 * self.world.plan.fetch_bytes,
            max_records: pick(&[2, 20, 50]),
            batch_size: 5,
            share_acquire_mode: pick(&[0, 1]),
            topics: vec![FetchTopic { topic_id: self.key.0, partitions: vec![partition] }],
            ..Default::default()
        }
    }
}

/// Returns the acquired records with their delivery counts.
fn acquired(data: &PartitionData) -> Vec<(Record, i16)> {
    let mut records = batches(data.records.as_bytes().cloned().unwrap_or_default())
        .flat_map(|batch| batch.and_then(|batch| batch.records()).expect("the batch is corrupt"))
        .map(|record| record.expect("the record is corrupt"));
    let mut acquired = Vec::new();
    for range in &data.acquired_records {
        for offset in range.first_offset..=range.last_offset {
            let record = records.find(|record| record.offset == offset);
            acquired.push((record.expect("an acquired record is missing"), range.delivery_count));
        }
    }
    acquired
}
