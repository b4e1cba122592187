//! The administrator's switchovers and failovers, and a crash at each of their steps.

use std::rc::Rc;

use archive_api::{Role, RoleChange, StandbyStatus, admin};
use quorum::image::STANDBY_KEY;
use sim_runtime::time::elapsed_ms;

use crate::cluster::admin::send;
use crate::cluster::checks::{progress, standby as checks};
use crate::cluster::machine::Crash;
use crate::cluster::plan::Plan;
use crate::cluster::world::World;
use crate::cluster::{one_in, pick, sleep_ms, trace};

/// The time for which a fenced primary sees later points of another history.
const FENCED_MS: u64 = 800;
/// Exceeds the time for which a promotion waits for all replicas.
const LATE_REPLICA_MS: u64 = 3_500;

/// Returns a switchover, a failover and sometimes a third change, in any order.
pub(super) fn choose(plan: &Plan) -> Vec<RoleChange> {
    // A partial point may split transactions.
    let allows_partial = plan.transactional_ids == 0 && one_in(3);
    let mut changes = vec![RoleChange::Promote, RoleChange::Failover { allows_partial }];
    changes.extend(one_in(3).then_some(pick(&changes)));
    fastrand::shuffle(&mut changes);
    changes
}

pub(super) fn status(world: &World) -> Option<StandbyStatus> {
    admin::status(&send(world, 4, &admin::describe())?).ok()?.standby
}

/// Requests or cancels a change until that is acknowledged.
pub(super) fn request(world: &World, change: Option<RoleChange>) {
    let request = change.map_or_else(admin::cancel_role_change, admin::change_role);
    world.converge(|world| {
        let result = send(world, 1, &request).map(|response| admin::check(&response));
        (!matches!(result, Some(Ok(())))).then(|| format!("{change:?} gets {result:?}"))
    });
}

/// Makes the requests of a change.
pub(super) fn run(primary: &Rc<World>, standby: &Rc<World>, change: RoleChange) {
    standby.checker.borrow_mut().roles.requested = Some(change);
    primary.spawn(|world| crash_at_steps(world, true));
    standby.spawn(|world| crash_at_steps(world, false));
    if one_in(3) {
        standby.spawn(|world| delay_replicas(world));
    }
    let promotion = standby.start_call(move |world| request(world, Some(change)));
    if change == RoleChange::Promote {
        primary.call(|world| {
            request(world, Some(RoleChange::Demote));
            if one_in(3) {
                world.count("cancelled demotions");
                sleep_ms(fastrand::u64(..1_500));
                request(world, None);
            }
        });
    } else {
        // The regions may be cut off from each other.
        for world in [primary, standby] {
            world.archives.service.is_source_offline.set(!one_in(3));
        }
    }
    promotion.wait();
}

/// Waits until `former` is the standby of `promoted`.
pub(super) fn finish(former: &Rc<World>, promoted: &Rc<World>, change: RoleChange) {
    if change == RoleChange::Promote {
        former.call(|world| {
            world.converge(|world| {
                send(world, 1, &admin::change_role(RoleChange::Demote));
                unmet_role(world, Role::Standby)
            });
        });
    }
    promoted.call(|world| world.converge(|world| unmet_role(world, Role::Primary)));
    for world in [former, promoted] {
        world.archives.service.is_source_offline.set(false);
    }
    former.call(|world| world.converge(|world| unmet_role(world, Role::Standby)));
    former.stop_clients();
    let producer_ids = former.checker.borrow().producer_ids.clone();
    promoted.checker.borrow_mut().producer_ids.extend(producer_ids);
    let has_diverged = checks::check_change(former, promoted);
    if has_diverged {
        let last = former.archives.own.newest_number();
        promoted.converge(|world| {
            let newest = world.archives.own.newest_number();
            (newest <= last).then(|| format!("the new primary stays at point {newest:?}"))
        });
        sleep_ms(FENCED_MS);
        relocate(former, promoted);
    }
    for world in [former, promoted] {
        world.converge(progress::unmet_broker_condition);
    }
}

fn unmet_role(world: &World, role: Role) -> Option<String> {
    let status = status(world);
    let has_role = status.as_ref().is_some_and(|status| status.role == role)
        && world.image().is_standby() == (role == Role::Standby);
    (!has_role).then(|| format!("the cluster is not a {role:?}: {status:?}"))
}

/// Gives a fenced primary an empty archive, and restarts both clusters with its URL.
fn relocate(former: &Rc<World>, promoted: &Rc<World>) {
    trace!("region {} gets an empty archive", former.plan.region);
    former.archives.own.relocate();
    for world in [former, promoted] {
        world.call(|world| {
            for machine in &world.machines {
                world.stop(machine.id, Crash::Process, fastrand::u64(1..300), |_| {});
            }
        });
    }
}

/// Keeps one broker from copying the promotion's point.
fn delay_replicas(standby: &World) {
    let is_following = || {
        standby
            .image()
            .archive_rows()
            .get(STANDBY_KEY)
            .is_some_and(|row| row["promoting"].is_null())
    };
    while is_following() {
        sleep_ms(2);
    }
    standby.count("late replicas");
    let others = (0..standby.machines.len()).filter(|id| Some(*id) != standby.controller());
    let machine = pick(&others.collect::<Vec<_>>());
    standby.archives.service.interrupt(Some(machine), elapsed_ms() + LATE_REPLICA_MS);
}

/// Sometimes crashes the controller or all machines after a step, until the cluster has its new role.
fn crash_at_steps(world: &World, becomes_standby: bool) {
    let mut last = current_step(world);
    while world.image().is_standby() != becomes_standby {
        sleep_ms(2);
        let step = current_step(world);
        if step == std::mem::replace(&mut last, step) || !one_in(3) {
            continue;
        }
        world.count(step);
        match world.controller() {
            Some(controller) if !one_in(3) => {
                world.crash_if_safe(controller, pick(&[Crash::Process, Crash::Power]));
            }
            _ => world.cut_power(),
        }
    }
}

/// Returns the last step of a change of role, as the name of the event that counts its crashes.
fn current_step(world: &World) -> &'static str {
    let image = world.image();
    let points = world.archives.own.points.borrow();
    let newest = points.newest();
    let Some(row) = image.archive_rows().get(STANDBY_KEY) else {
        return match newest {
            Some(newest) if newest.point.is_final => "crashes after a final point",
            _ if image.is_read_only() => "crashes after a demotion begins",
            _ => "crashes of a primary",
        };
    };
    let mut partitions = image.topics().iter().flat_map(|topic| &topic.partitions);
    if row["promoting"].is_null() {
        "crashes of a standby"
    } else if partitions.any(|partition| !image.is_followed(partition)) {
        "crashes after leaders are assigned"
    } else if row["followed"]["is_promoted"] == true {
        "crashes after a promotion is applied"
    } else if newest.is_some_and(|newest| !newest.is_mirrored) {
        "crashes after a promotion's point"
    } else {
        "crashes after a promotion begins"
    }
}
