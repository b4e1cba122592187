//! An idempotent producer for one partition, with several batches in flight.

use std::collections::VecDeque;

use protocol::ErrorCode;
use protocol::messages::InitProducerIdRequest;

use super::Client;
use super::payload::{Payload, Write};
use crate::cluster::checks::transactions::Producer;
use crate::cluster::world::World;
use crate::cluster::{Key, sleep_ms};

/// Produces until a batch is acknowledged after the fault phase.
pub(super) fn run(world: &World, topic: &str, index: i32) {
    let mut client = Client::default();
    loop {
        match world.partition(topic, index) {
            Some((key, _)) => {
                let Some(producer) = init_producer_id(world) else { continue };
                if produce(world, &mut client, (topic, key), producer) {
                    return;
                }
            }
            None if world.is_healed() && world.image().topic(topic).is_some() => return,
            None => sleep_ms(100),
        }
    }
}

fn init_producer_id(world: &World) -> Option<Producer> {
    sleep_ms(fastrand::u64(..100));
    request_id(world, fastrand::usize(..world.machines.len()))
}

/// Checks the next producer id of every broker.
pub(in crate::cluster) fn request_producer_ids(world: &World) {
    for machine in 0..world.machines.len() {
        request_id(world, machine);
    }
}

fn request_id(world: &World, machine: usize) -> Option<Producer> {
    let request = InitProducerIdRequest { transactional_id: None, ..Default::default() };
    let first = world.image().first_producer_id().unwrap_or(0);
    let response = Client::default().call(machine, 4, &request).filter(|r| r.error_code == 0)?;
    let id = response.producer_id;
    assert!(id >= first, "producer id {id} is from before the promotion, which begins at {first}");
    assert!(world.checker.borrow_mut().producer_ids.insert(id), "producer id {id} is given twice");
    Some((id, response.producer_epoch))
}

/// Returns `true` when the producer is done, and `false` if it needs a new id.
fn produce(world: &World, client: &mut Client, (topic, key): (&str, Key), id: Producer) -> bool {
    let mut pending = VecDeque::new();
    let mut sequence = 0;
    let partitions: i32 = world.plan.topics().map(|(_, partitions)| partitions).sum();
    loop {
        while world.races.is_idle() {
            sleep_ms(100);
        }
        let is_last = world.is_healed();
        for _ in pending.len()..fastrand::usize(1..=world.plan.in_flight) {
            let payload = Payload { topic_id: key.0, transaction: (0, 0) };
            let payloads = vec![payload; fastrand::usize(1..=3)];
            pending.push_back(Write::new((topic, key), (id, sequence), None, &payloads));
            sequence += payloads.len() as i32;
        }
        let requests: Vec<_> = pending.iter().map(|write| write.request.clone()).collect();
        let leader = client.leader(world, topic, key.1);
        let is_current_leader = world.leader_epoch(leader, key).is_some();
        let responses = client.pipeline(leader, 13, &requests);
        let codes = pending.iter().zip(&responses).map(|(write, r)| write.check(world, r));
        let codes: Vec<ErrorCode> = codes.collect();
        let acknowledged = codes.iter().take_while(|code| **code == ErrorCode::NONE).count();
        pending.drain(..acknowledged);
        // A batch behind an unacknowledged one is retried, as in the Java client. So is one that a
        // deposed leader rejects, since its log may lack batches that its successor acknowledged.
        if is_current_leader
            && codes.get(acknowledged) == Some(&ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
        {
            assert!(world.plan.drops_records(), "{topic}-{} has forgotten producer {id:?}", key.1);
            return false;
        }
        if !pending.is_empty() {
            client.back_off();
            if world.image().topic_by_id(&key.0).is_none() {
                return false;
            }
        } else if is_last {
            return true;
        } else {
            sleep_ms(fastrand::u64(..150 * partitions as u64));
        }
    }
}
