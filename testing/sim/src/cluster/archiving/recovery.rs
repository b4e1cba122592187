//! Destroys a cluster with all its disks, and recovers a new one from its archive.
//!
//! The new cluster is a second [`World`]. Each partition's history starts with the content of the
//! restore point, so the usual checks apply to the restored replicas.

use std::cell::Cell;
use std::rc::Rc;

use archive_api::{PointId, Target};

use super::Archives;
use super::admin::{MAX_RESTORES, is_copy};
use crate::cluster::checks::progress;
use crate::cluster::machine::Crash;
use crate::cluster::world::{Phase, World};
use crate::cluster::{DATA_TOPIC, Report, clients, faults, one_in, sleep_ms, trace};

/// Duration of the fault phase, which begins with the restore.
const FAULTS_MS: u64 = 3_000;
/// The time after which the old cluster's administrator has sent its last request.
const DOWNTIME_MS: u64 = 5_000;
/// The time for which the new cluster may have its predecessor's `archive.url`.
const MISCONFIGURED_MS: u64 = 1_000;

/// Returns the statistics of both clusters.
pub(in crate::cluster) fn run(old: &World) -> Report {
    destroy(old);
    let mut report = old.take_report();
    let Some((target, sequence)) = choose_target(old) else { return report };
    trace!("recovering point {sequence} by {target:?}");
    let archives = Archives {
        source: Some(Rc::clone(&old.archives.own)),
        is_misconfigured: Cell::new(one_in(4)),
        restores: Cell::new(MAX_RESTORES),
        ..Archives::of(1)
    };
    let world = World::launch(old.plan.for_recovery(target, sequence), archives);
    form(&world);

    clients::start_in_recovered(&world);
    world.inject_faults(FAULTS_MS);
    faults::heal(&world);
    world.converge(progress::unmet_condition);
    super::check_final_state(&world);
    clients::check_restored_offsets(&world);

    let image = world.image();
    let point = old.archives.own.points.borrow().get(sequence);
    for (id, topic) in point.point.topics.iter().filter(|(_, topic)| !is_copy(&topic.name)) {
        let restored = image.topic(&topic.name).filter(|restored| restored.id == id.0);
        let restored = restored.unwrap_or_else(|| panic!("{} is not restored", topic.name));
        assert_eq!(restored.is_tiered(), topic.name == DATA_TOPIC, "{} loses configs", topic.name);
    }
    world.count("recoveries");
    report.add(&world.take_report());
    report
}

fn destroy(world: &World) {
    world.enter(Phase::Destroyed);
    world.stop_clients();
    for machine in &world.machines {
        world.stop(machine.id, Crash::Process, u64::MAX, |_| {});
    }
    world.archives.hazards.repair_all();
    sleep_ms(DOWNTIME_MS);
    world.converge(|world| world.archives.service.pending_request());
}

/// Returns a target and its point, unless the archive has no complete one.
fn choose_target(world: &World) -> Option<(Target, u64)> {
    let points = world.archives.own.points.borrow();
    let newest = &points.newest()?.point;
    let mut targets = vec![(Target::default(), newest.last_complete?.sequence)];
    // The backups that the cluster takes by itself may be partial.
    let is_complete = |id: &PointId| points.get(id.sequence).point.partial_reason.is_none();
    for (name, id) in newest.backups.iter().filter(|(_, id)| is_complete(id)) {
        targets.push((Target { backup: Some(name.clone()), ..Target::default() }, id.sequence));
    }
    let point = &points.get(fastrand::u64(newest.oldest.sequence..=newest.id.sequence)).point;
    if let Some(id) = point.last_complete.filter(|id| id.sequence >= newest.oldest.sequence) {
        targets
            .push((Target { time_ms: Some(point.id.time_ms), ..Target::default() }, id.sequence));
    }
    fastrand::choice(targets)
}

/// Forms the cluster, and keeps its restore from starting until then.
fn form(world: &World) {
    let archives = &world.archives;
    archives.service.is_source_offline.set(!archives.is_misconfigured.get());
    world.converge(progress::unmet_broker_condition);
    archives.service.is_source_offline.set(false);
    if archives.is_misconfigured.get() {
        world.count("foreign archives");
        sleep_ms(MISCONFIGURED_MS);
        archives.is_misconfigured.set(false);
        for machine in &world.machines {
            world.stop(machine.id, Crash::Process, 10, |_| {});
        }
        world.converge(progress::unmet_broker_condition);
    }
}
