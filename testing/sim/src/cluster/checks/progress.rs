//! Liveness: the conditions that a cluster without faults must reach.

use std::collections::BTreeSet;

use sim_disk::data_dir;
use storage::Disk;

use crate::cluster::archiving::admin::is_copy;
use crate::cluster::machine::Machine;
use crate::cluster::world::World;
use crate::cluster::{Key, admin, archiving, clients};

/// Returns whether the desired nodes vote, each with its current disk.
pub(in crate::cluster) fn voters_are_healthy(world: &World) -> bool {
    let image = world.image();
    let desired = world.desired_voters.borrow();
    let votes = |id: &usize, voters: &quorum::raft::VoterSet| {
        let registered = image.broker(*id as i32).map(|broker| broker.directory_id);
        let is_intact = !world.machines[*id].has_lost_data.get();
        is_intact && registered.is_some() && voters.directory(*id as i32) == registered
    };
    world.checker.borrow().voters.as_ref().is_some_and(|voters| {
        voters.len() == desired.len() && desired.iter().all(|id| votes(id, voters))
    })
}

fn remaining_machines(world: &World) -> impl Iterator<Item = &Machine> {
    world.machines.iter().filter(|machine| world.lost_machine.get() != Some(machine.id))
}

/// Describes a broker or voter that is not available, if there is one.
pub(in crate::cluster) fn unmet_broker_condition(world: &World) -> Option<String> {
    let image = world.image();
    let serves = |machine: &&Machine| {
        machine.is_up() && machine.is_serving.get() && image.is_active(machine.id as i32)
    };
    if let Some(machine) = remaining_machines(world).find(|machine| !serves(machine)) {
        return Some(format!("broker {} does not serve", machine.id));
    }
    let voters = || format!("the voters are {:?}", world.checker.borrow().voters);
    (!voters_are_healthy(world)).then(voters)
}

/// Describes a broker or partition that is not fully available, if there is one.
pub(in crate::cluster) fn unmet_cluster_condition(world: &World) -> Option<String> {
    if let Some(condition) = unmet_broker_condition(world) {
        return Some(condition);
    }
    let image = world.image();
    let mut names: Vec<&str> = world.plan.all_topics().map(|(name, _)| name).collect();
    for name in admin::internal_topics(world) {
        names.push(name);
    }
    names.extend(image.topics().iter().map(|topic| &*topic.name).filter(|name| is_copy(name)));
    names.into_iter().find_map(|name| {
        let Some(topic) = image.topic(name) else { return Some(format!("{name} does not exist")) };
        let (index, partition) = topic.iter().find(|(_, partition)| {
            let is_lost = |id: &i32| world.lost_machine.get() == Some(*id as usize);
            let is_in_sync = partition.isr.len() == partition.replicas.len();
            let is_moving = partition.is_reassigning() || partition.replicas.iter().any(is_lost);
            partition.leader < 0 || !is_in_sync || is_moving
        })?;
        Some(format!("{name}-{index} is {partition:?}"))
    })
}

/// Describes anything that has not converged.
pub(in crate::cluster) fn unmet_condition(world: &World) -> Option<String> {
    let busy = || world.busy_clients.borrow().first().map(|name| format!("{name} is not done"));
    unmet_cluster_condition(world)
        .or_else(|| unequal_replica(world))
        .or_else(busy)
        .or_else(|| world.unhealed_damage())
        .or_else(|| world.resizes.unmet_condition())
        .or_else(|| unsettled_group(world))
        .or_else(|| stray_directory(world))
}

/// Describes a replica with records that are missing, uncommitted or in an open transaction.
fn unequal_replica(world: &World) -> Option<String> {
    let image = world.image();
    let checker = world.checker.borrow();
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            let key = (topic.id, index);
            for id in partition.replicas.iter().map(|id| *id as usize) {
                let state = checker.replicas.get(&(id, key));
                let end = checker.committed_end(key);
                if !state.is_some_and(|state| {
                    let is_open = world.machines[id].process.get() == Some(state.process);
                    is_open && [state.last_stable, state.high_watermark, state.end] == [end; 3]
                }) {
                    return Some(format!("{}-{index} on {id} is {state:?}, of {end}", topic.name));
                }
            }
        }
    }
    None
}

/// Describes a group in which a partition does not have exactly one owner.
fn unsettled_group(world: &World) -> Option<String> {
    let subscribed = clients::subscribed_partitions(world);
    let settled = &world.checker.borrow().groups.settled;
    (0..world.plan.groups.len()).find_map(|group| {
        let members: Vec<&BTreeSet<Key>> =
            settled.range((group, 0)..(group + 1, 0)).map(|(_, owned)| owned).collect();
        let has_one_owner = |key| members.iter().filter(|owned| owned.contains(key)).count() == 1;
        let is_settled =
            members.len() == world.plan.members && subscribed.iter().all(has_one_owner);
        (!is_settled).then(|| format!("the members of g{group} have {members:?}"))
    })
}

/// Describes a partition directory without a replica, or a replica without its directory.
fn stray_directory(world: &World) -> Option<String> {
    let image = world.image();
    remaining_machines(world).find_map(|machine| {
        let id = machine.id as i32;
        let disk = machine.disk.borrow();
        let names = disk.list(&data_dir()).unwrap_or_default();
        let stray = names.iter().find(|name| {
            let Some((topic, suffix)) = name.rsplit_once('-') else { return false };
            let is_stray = |index| !image.claims(id, topic, index, None);
            suffix == "delete" || suffix.parse().is_ok_and(is_stray)
        });
        if let Some(name) = stray {
            return Some(format!("broker {id} keeps the directory {name}"));
        }
        image.topics().iter().find_map(|topic| {
            let mut hosted = topic.iter().filter(|(_, partition)| partition.replicas.contains(&id));
            let (index, _) = hosted.find(|(index, _)| {
                let file = data_dir().join(format!("{}-{index}/partition.metadata", topic.name));
                let content = disk.read_file(&file).ok().flatten().unwrap_or_default();
                let has_records = world.checker.borrow().committed_end((topic.id, *index)) > 0;
                has_records && !String::from_utf8_lossy(&content).contains(&topic.id.to_string())
            })?;
            Some(format!("broker {id} has no directory for {}-{index}", topic.name))
        })
    })
}

/// Checks that the converged cluster returns every committed transaction and offset.
pub(in crate::cluster) fn check_final_state(world: &World) {
    world.checker.borrow().transactions.check_complete();
    clients::fetch_all_offsets(world);
    if world.plan.archive.is_some() {
        archiving::check_final_state(world);
    }
}
