//! A consumer that returns to damaged records, which the others have long passed.

use protocol::ErrorCode;
use protocol::messages::FetchRequest;
use protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use protocol::records::batches;

use super::Client;
use crate::cluster::world::World;
use crate::cluster::{Key, sleep_ms};

pub(super) fn run(world: &World) {
    let mut client = Client::default();
    loop {
        if let Some((machine, key, offset)) = world.damage_to_read() {
            fetch(world, &mut client, machine, key, offset);
        }
        sleep_ms(fastrand::u64(10..200));
    }
}

/// Checks that a replica returns either the committed batches or an error that clients retry.
fn fetch(world: &World, client: &mut Client, machine: usize, key: Key, offset: i64) -> Option<()> {
    let partitions = vec![FetchPartition {
        partition: key.1,
        fetch_offset: offset,
        partition_max_bytes: world.plan.fetch_bytes,
        ..Default::default()
    }];
    let topics = vec![FetchTopic { topic_id: key.0, partitions, ..Default::default() }];
    let mut response = client.call(machine, 16, &FetchRequest { topics, ..Default::default() })?;
    let data = response.responses.pop()?.partitions.pop()?;
    assert_ne!(data.error_code, ErrorCode::CORRUPT_MESSAGE.0, "{key:?} has lost {offset}");
    let mut next_offset = offset;
    for batch in batches(data.records.as_bytes()?.clone()) {
        let batch = batch.and_then(|batch| batch.verify_crc().map(|()| batch));
        let header = *batch.expect("a replica serves a damaged batch").header();
        let is_committed =
            world.checker.borrow_mut().history(key).contains(next_offset, header.crc);
        assert!(
            header.base_offset == next_offset && is_committed,
            "{machine} serves another batch at {next_offset} of {key:?}: {header:?}"
        );
        next_offset = header.next_offset();
    }
    Some(())
}
