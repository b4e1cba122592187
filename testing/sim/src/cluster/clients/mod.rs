//! The workload. Each client is a simulated thread that speaks Kafka's protocol, and checks every
//! response against what is committed.

mod archived;
mod auditor;
mod classic;
mod connection;
mod consumer;
mod importer;
mod member;
mod offsets;
mod payload;
mod producer;
mod rereader;
mod subscriber;
mod transactor;
mod worker;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::rc::Rc;

use sim_runtime::Process;

use super::machine::current_region;
use super::world::World;
use super::{DATA_TOPIC, Key, Scenario, admin, pick};
pub(super) use auditor::{check_restored_offsets, read_all};
pub(super) use connection::Client;
pub(super) use offsets::fetch_all_offsets;
pub(super) use payload::Payload;
pub(super) use producer::request_producer_ids;

/// The prefix of the names of clients that write to the workload's topics.
const WRITER: &str = "writer";

/// Returns the clients' hosts in the calling process's region.
pub(super) fn hosts() -> [Ipv4Addr; 3] {
    [0, 1, 2].map(|number| Ipv4Addr::new(10, current_region(), 1, number))
}

fn start_for_records(world: &Rc<World>) {
    let plan = &world.plan;
    for (topic, partitions) in plan.topics() {
        for index in 0..partitions {
            if plan.imports() {
                let name = format!("{WRITER} of imports to {topic}-{index}");
                spawn(world, Some(name), move |world| importer::run(world, topic, index));
            } else {
                for number in 0..plan.producers {
                    let name = format!("{WRITER} {number} of {topic}-{index}");
                    spawn(world, Some(name), move |world| producer::run(world, topic, index));
                }
            }
            let name = format!("the consumer of {topic}-{index}");
            spawn(world, Some(name), move |world| consumer::run(world, topic, index));
        }
    }
    for client in 0..2 * plan.transactional_ids {
        let name = format!("{WRITER} {client} of transactions");
        spawn(world, Some(name), move |world| transactor::run(world, client));
    }
}

pub(super) fn start(world: &Rc<World>) {
    let plan = &world.plan;
    start_for_records(world);
    for group in 0..plan.groups.len() {
        offsets::create_group(world, group);
        for number in 0..plan.members {
            spawn(world, None, move |world| member::run(world, (group, number)));
        }
    }
    spawn(world, None, offsets::monitor);
    spawn(world, None, offsets::commit_standalone);
    spawn(world, None, offsets::commit_expiring);
    if plan.scenario == Scenario::Damage {
        spawn(world, None, rereader::run);
    }
    if plan.has_queue() {
        admin::configure_queue(world);
        for number in 0..2 * plan.data_partitions {
            let index = number / 2;
            spawn(world, Some(format!("worker {number} of {DATA_TOPIC}-{index}")), move |world| {
                worker::run(world, index);
            });
        }
    }
    if plan.archive.is_some() {
        start_for_archive(world);
    }
}

/// Starts the clients of a cluster that is about to be restored. They wait for their topics.
pub(super) fn start_in_recovered(world: &Rc<World>) {
    for index in 0..world.plan.data_partitions {
        let name = format!("{WRITER} of {DATA_TOPIC}-{index}");
        spawn(world, Some(name), move |world| producer::run(world, DATA_TOPIC, index));
    }
    start_for_archive(world);
}

/// Starts the clients of a cluster that has become the primary.
pub(super) fn start_in_promoted(world: &Rc<World>) {
    start_for_records(world);
    start_for_archive(world);
}

fn start_for_archive(world: &Rc<World>) {
    spawn(world, Some(format!("{WRITER} of the queue")), archived::run_queue);
    spawn(world, Some(format!("{WRITER} of the table")), archived::run_table);
    spawn(world, None, auditor::run);
}

/// Starts a client. The run does not end until a client with a name has returned.
fn spawn(world: &Rc<World>, name: Option<String>, main: impl FnOnce(&World) + 'static) {
    world.busy_clients.borrow_mut().extend(name.clone());
    let world = Rc::clone(world);
    let process = Process::on_host(pick(&hosts()));
    world.client_processes.borrow_mut().push(process);
    process.spawn(move || {
        main(&world);
        world.busy_clients.borrow_mut().retain(|other| Some(other) != name.as_ref());
    });
}

fn are_writers_done(world: &World) -> bool {
    !world.busy_clients.borrow().iter().any(|name| name.starts_with(WRITER))
}

/// Returns the existing partitions of the topics that groups subscribe to.
pub(super) fn subscribed_partitions(world: &World) -> BTreeSet<Key> {
    let image = world.image();
    let topics = world.plan.topics().filter_map(|(name, _)| image.topic(name));
    topics.flat_map(|topic| topic.iter().map(|(index, _)| (topic.id, index))).collect()
}
