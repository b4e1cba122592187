//! Two clusters that follow each other's archives, and exchange their roles under faults.
//!
//! Each is a [`World`] in a region of its own. At a promotion, the new primary's histories start with
//! what the former one had committed, so the usual checks apply to it. `checks::standby` has the others.
//!
//! | module | purpose |
//! |---|---|
//! | `changes` | the administrator's switchovers and failovers, and a crash at each of their steps |

mod changes;

use std::rc::Rc;

use archive_api::{Role, RoleChange};
use sim_runtime::net;

use super::archiving::{self, Archives};
use super::checks::progress;
use super::machine::region_of;
use super::plan::Plan;
use super::world::{Phase, World};
use super::{Report, Scenario, clients, faults, sleep_ms, trace};

/// Duration of the phase under load without faults, once the standby has caught up.
const CALM_MS: u64 = 300;
/// Duration of the fault phase in which the roles begin to change.
const FAULTS_MS: u64 = 5_000;

pub(super) fn run(scenario: Scenario) -> Report {
    let plan = Plan::new(scenario);
    let [mut primary, mut standby] = launch(&plan);
    primary.call(|world| changes::request(world, Some(RoleChange::Promote)));
    for change in changes::choose(&plan) {
        serve(&primary, &standby);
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
    primary.call(clients::start_in_promoted);
    await_standby(primary, standby);
    sleep_ms(CALM_MS);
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
    let faults = [primary, standby].map(|world| {
        world.start_call(|world| {
            world.inject_faults(FAULTS_MS);
            faults::heal(world);
        })
    });
    sleep_ms(fastrand::u64(..FAULTS_MS / 2));
    changes::run(primary, standby, change);
    faults.into_iter().for_each(|call| call.wait());
    changes::finish(primary, standby, change);
}
