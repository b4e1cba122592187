//! Two clusters that follow each other's archives, and exchange their roles under faults.
//!
//! Each is a [`World`] in a separate region. At a promotion, the new primary's histories start with the
//! former one's committed records, so the usual checks apply to it. `checks::standby` has the others.
//!
//! | module | purpose |
//! |---|---|
//! | `changes` | the administrator's switchovers and failovers, and a crash at each of their steps |

mod changes;

use std::rc::Rc;

use archive_api::{Role, RoleChange};
use sim_runtime::net;
use sim_runtime::time::elapsed_ms;

use super::archiving::{self, Archives, QUEUE_TOPIC, TABLE_TOPIC};
use super::checks::progress;
use super::machine::region_of;
use super::plan::Plan;
use super::world::{Phase, World};
use super::{DATA_TOPIC, Report, Scenario, admin, clients, faults, sleep_ms, trace};

/// Duration of the phase under load without faults, once the standby has caught up.
const CALM_MS: u64 = 300;
/// Duration of the fault phase in which the roles begin to change.
const FAULTS_MS: u64 = 5_000;
/// The longest time after the faults for which clients still write to a primary that is being demoted.
const LATE_WRITES_MS: u64 = 4_000;

pub(super) fn run(scenario: Scenario) -> Report {
    let plan = Plan::new(scenario);
    let [mut primary, mut standby] = launch(&plan);
    primary.call(|world| changes::request(world, Some(RoleChange::Promote)));
    for change in changes::choose(&plan) {
        serve(&primary, &standby);
        if change != RoleChange::Promote && fastrand::bool() {
            hold_back_partitions(&primary, &standby);
        }
        change_roles(&primary, &standby, change);
        std::mem::swap(&mut primary, &mut standby);
    }
    serve(&primary, &standby);
    primary.enter(Phase::Healed);
    primary.call(|world| {
        world.converge(progress::unmet_condition);
        world.checker.borrow().transactions.check_complete();
        clients::check_restored_offsets(world);
        archiving::check_final_state(world);
    });
    await_standby(&primary, &standby);
    let mut report = primary.take_report();
    report.add(&standby.take_report());
    report
}

fn launch(plan: &Plan) -> [Rc<World>; 2] {
    let worlds = [0, 1].map(|region| World::launch(plan.in_region(region), Archives::of(region)));
    for (world, peer) in worlds.iter().zip(worlds.iter().rev()) {
        world.peer.get_or_init(|| Rc::clone(peer));
    }
    let network = worlds.clone();
    net::set_filter(move |packet| network[usize::from(region_of(packet.to))].deliver(packet));
    for world in &worlds {
        world.converge(progress::unmet_broker_condition);
    }
    worlds
}

/// Starts the primary's clients, and waits until the standby follows them.
fn serve(primary: &Rc<World>, standby: &Rc<World>) {
    primary.converge(progress::unmet_cluster_condition);
    primary.enter(Phase::Calm);
    primary.call(|world| clients::request_producer_ids(world));
    primary.call(clients::start_in_promoted);
    primary.call(|world| admin::change_topic_config(world));
    await_standby(primary, standby);
    primary.call(|world| admin::change_topic_config(world));
    sleep_ms(CALM_MS);
}

/// Stops the uploads of one leader, and waits until the standby follows the other partitions.
fn hold_back_partitions(primary: &World, standby: &Rc<World>) {
    let leaders = [DATA_TOPIC, QUEUE_TOPIC, TABLE_TOPIC].map(|topic| primary.leader(topic, 0));
    let Some(leader) = leaders.into_iter().find(|leader| *leader != primary.controller()) else {
        return;
    };
    primary.count("partitions held back");
    primary.archives.service.interrupt(leader, u64::MAX);
    standby.call(|world| {
        world.converge(|world| {
            let status = changes::status(world);
            let is_following = status.as_ref().is_some_and(|status| {
                let points = [status.applied_point, status.copied.complete_point];
                let [applied, complete] = points.map(|id| id.map(|id| id.sequence));
                applied > complete
            });
            (!is_following).then(|| format!("the standby follows no partial point: {status:?}"))
        });
    });
}

/// Waits until the standby's replicas have a complete point that the primary has yet to take.
fn await_standby(primary: &World, standby: &Rc<World>) {
    let newest = primary.archives.own.newest_number();
    standby.call(move |world| {
        world.converge(|world| {
            let status = changes::status(world);
            let has_caught_up = status.as_ref().is_some_and(|status| {
                let points = [status.applied_point, status.copied.complete_point];
                let are_new = points.iter().all(|id| id.map(|id| id.sequence) > newest);
                status.role == Role::Standby && status.error.is_none() && are_new
            });
            (!has_caught_up).then(|| format!("the standby's status is {status:?}"))
        });
    });
}

/// Exchanges the roles while both clusters have faults, and waits until that has finished.
fn change_roles(primary: &Rc<World>, standby: &Rc<World>, change: RoleChange) {
    trace!("{change:?} in region {}", standby.plan.region);
    let faults = [
        primary.start_call(move |world| {
            inject_faults(world);
            write_until_demoted(world, change);
        }),
        standby.start_call(inject_faults),
    ];
    sleep_ms(fastrand::u64(..FAULTS_MS / 2));
    changes::run(primary, standby, change);
    faults.into_iter().for_each(|call| call.wait());
    changes::finish(primary, standby, change);
}

fn inject_faults(world: &Rc<World>) {
    world.inject_faults(FAULTS_MS);
    world.archives.service.end_outages();
    faults::heal(world);
}

/// Keeps using a primary after its faults. Its clients stop once it is healed.
fn write_until_demoted(primary: &World, change: RoleChange) {
    if change != RoleChange::Promote {
        // A broker that has restarted takes a block of ids that the standby does not know.
        return clients::request_producer_ids(primary);
    }
    let until_ms = elapsed_ms() + LATE_WRITES_MS;
    primary.enter(Phase::Settling);
    while !primary.image().is_standby() && elapsed_ms() < until_ms {
        sleep_ms(50);
    }
    primary.enter(Phase::Healed);
}
