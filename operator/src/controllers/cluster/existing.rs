//! Infers a cluster's nodes from its remaining objects, so that a recreated Cluster adopts its
//! volumes and IDs. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use super::dereference::Live;
use super::plan::assign_ids;
use super::pools::Pools;
use crate::cluster_info::defaults::{DurabilityHistory, MIN_REPLICATED_BROKERS};
use crate::cluster_info::identity::{Identity, Recorded};
use crate::cluster_info::members::{Member, Members, broker_id, node_id};
use crate::kubernetes::api;
use crate::reconciler::volumes::has_volume;

/// Returns the desired node IDs, sorted, and the members of all pools.
///
/// Nodes that existed when the Cluster was deleted return even if the spec now asks for fewer,
/// since only a running node can be drained.
pub(super) fn nodes(
    pools: &Pools,
    remove: &[i32],
    live: &Live,
    recorded: &Recorded,
) -> (Vec<i32>, Members) {
    let known = known_ids(live, recorded);
    let in_use = ids_in_use(live, recorded).chain(known.iter().copied());
    let mut owners: BTreeMap<_, _> = in_use.map(|id| (id, member(id, live, recorded))).collect();
    let sizes: Vec<_> = pools.iter().map(|pool| (pool.member.clone(), pool.replicas)).collect();
    let mut ids = assign_ids(&sizes, remove, &known, &mut owners);
    let stranded: Vec<i32> = stranded(live, recorded).filter(|id| !ids.contains(id)).collect();
    ids.extend(stranded);
    ids.sort_unstable();
    (ids, owners.into_iter().filter_map(|(id, member)| Some((id, member?))).collect())
}

/// Returns the IDs that an object or an unfinished operation refers to.
fn ids_in_use(live: &Live, recorded: &Recorded) -> impl Iterator<Item = i32> {
    let mut ids = volume_ids(live);
    ids.extend(live.sets.iter().filter_map(broker_id));
    if !ids.is_empty() {
        ids.extend(&recorded.brokers);
    }
    ids.extend(live.pods.iter().filter_map(node_id));
    ids.extend(live.status.scaling.iter().flat_map(|it| it.adding.iter().chain(&it.removing)));
    ids.into_iter()
}

/// Returns a node's pool according to the best available evidence. A claim without a pool label
/// proves nothing, since it may have been restored manually.
fn member(id: i32, live: &Live, recorded: &Recorded) -> Option<Member> {
    if let Some(set) = live.sets.iter().find(|set| broker_id(set) == Some(id)) {
        return Member::of(set);
    }
    let mut claims = live.claims.iter().filter(|claim| node_id(*claim) == Some(id));
    claims.find_map(Member::of).or_else(|| recorded.members.get(id).cloned())
}

/// Returns the existing brokers according to the best available evidence.
fn known_ids(live: &Live, recorded: &Recorded) -> Vec<i32> {
    let mut reported = reported_ids(live);
    let volumes = volume_ids(live);
    if !reported.is_empty() {
        if live.status.brokers.is_empty() {
            // The Cluster may be partially recreated, with only some StatefulSets.
            reported.extend(&recorded.brokers);
        }
        Vec::from_iter(reported)
    } else if volumes.is_empty() || recorded.brokers.is_empty() {
        // Nothing is left, or an older release did not record the brokers.
        volumes
    } else {
        recorded.brokers.clone()
    }
}

/// Brokers that have a StatefulSet, or had one when the status was last written.
fn reported_ids(live: &Live) -> BTreeSet<i32> {
    let reported = live.status.brokers.iter().chain(&live.status.controllers);
    set_ids(live).into_iter().chain(reported.map(|node| node.id)).collect()
}

/// Returns brokers that were never removed but have only a volume.
fn stranded(live: &Live, recorded: &Recorded) -> impl Iterator<Item = i32> {
    let sets = set_ids(live);
    let volumes = volume_ids(live);
    let removing = live.status.scaling.as_ref().map_or_default(|s| s.removing.as_slice());
    recorded
        .brokers
        .iter()
        .copied()
        .filter(move |id| volumes.contains(id) && !sets.contains(id) && !removing.contains(id))
}

/// Returns the desired or existing brokers that have or had a volume. One that was never created,
/// for example due to a quota, does not count as lost.
pub(super) fn data_brokers(desired: &[i32], live: &Live, recorded: &Recorded) -> Vec<i32> {
    let all: BTreeSet<i32> = desired.iter().copied().chain(set_ids(live)).collect();
    // There is no data before bootstrap, and older releases did not record brokers.
    let has_recorded_brokers = recorded.bootstrapped && !recorded.brokers.is_empty();
    let unbound = live.claims.iter().filter(|claim| !has_volume(claim));
    let unbound: Vec<i32> = unbound.filter_map(node_id).collect();
    let mut volumes = ids_with_all_volumes(live, &recorded.members);
    volumes.retain(|id| !unbound.contains(id));
    let has_data =
        |id: &i32| !has_recorded_brokers || volumes.contains(id) || recorded.brokers.contains(id);
    all.into_iter().filter(has_data).collect()
}

/// Returns the peak broker count, including departing brokers. The old and new brokers of a move
/// between pools are not added up, so that the move does not change the replication defaults.
pub(super) fn peak_broker_count(desired: &[i32], live: &Live, members: &Members) -> usize {
    let removing = live.status.scaling.iter().flat_map(|scaling| scaling.removing.iter().copied());
    let all: BTreeSet<i32> = desired.iter().copied().chain(set_ids(live)).chain(removing).collect();
    let mut sizes = BTreeMap::new();
    for id in all.into_iter().filter(|id| !members.is_controller(*id)) {
        *sizes.entry(members.get(id).map(|member| &member.pool)).or_insert(0) += 1;
    }
    sizes.into_values().fold(members.brokers_among(desired).len(), usize::max)
}

/// Returns the past durability settings, given the peak broker count. Assumes the worst for a
/// growing cluster of unknown release. Recreating a missing StatefulSet is not growth.
pub(super) fn history(
    live: &Live,
    identity: Option<&Identity>,
    peak_broker_count: usize,
) -> DurabilityHistory {
    let recorded = identity.map_or_default(|identity| identity.recorded.clone());
    let is_small = (1..MIN_REPLICATED_BROKERS).contains(&reported_ids(live).len());
    let is_growing =
        !recorded.bootstrapped && is_small && peak_broker_count >= MIN_REPLICATED_BROKERS;
    DurabilityHistory {
        is_replicated: recorded.replicated,
        is_strict: recorded.enforces_min_isr || is_growing,
    }
}

pub(super) fn set_ids(live: &Live) -> Vec<i32> {
    live.sets.iter().filter(|set| !api::is_deleted(*set)).filter_map(broker_id).collect()
}

/// Returns the node ID of each claim.
pub(super) fn volume_ids(live: &Live) -> Vec<i32> {
    let mut ids: Vec<i32> = live.claims.iter().filter_map(node_id).collect();
    ids.extend(&live.unlabelled);
    ids
}

pub(super) fn ids_with_all_volumes(live: &Live, members: &Members) -> Vec<i32> {
    let all = volume_ids(live);
    let count = |id: i32| all.iter().filter(|other| **other == id).count();
    all.iter().copied().filter(|id| count(*id) > members.extra_volumes(*id).into()).collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::apps::v1::StatefulSet;
    use k8s_openapi::api::core::v1::PersistentVolumeClaim;
    use serde_json::{Value, json};

    use super::*;

    fn claim(id: &i32) -> PersistentVolumeClaim {
        let labels = json!({"vltava.dev/cluster": "demo", "vltava.dev/broker-id": id.to_string()});
        let metadata = json!({"name": format!("data-demo-{id}"), "labels": labels});
        serde_json::from_value(json!({"metadata": metadata})).unwrap()
    }

    fn set(id: &i32) -> StatefulSet {
        let labels = json!({"vltava.dev/broker-id": id.to_string()});
        serde_json::from_value(
            json!({"metadata": {"name": format!("demo-{id}"), "labels": labels}}),
        )
        .unwrap()
    }

    fn ids(spec: Value, live: &Live, recorded: &[i32]) -> Vec<i32> {
        let recorded = Recorded { brokers: recorded.into(), ..Recorded::default() };
        let pools = Pools::of(&serde_json::from_value(json!({"brokers": spec})).unwrap());
        nodes(&pools.unwrap(), &[], live, &recorded).0
    }

    #[test]
    fn recreated_cluster_adopts_volumes_and_ids() {
        let live =
            |claims: &[i32]| Live { claims: claims.iter().map(claim).collect(), ..Live::default() };
        let three = || json!({"replicas": 3});
        assert_eq!(ids(three(), &live(&[3, 4, 5]), &[]), [3, 4, 5]);
        // Volumes of previously removed brokers also exist.
        assert_eq!(ids(three(), &live(&[0, 1, 2, 3, 4]), &[2, 3, 4]), [2, 3, 4]);
        // One volume is gone, so its broker replicates from the others.
        assert_eq!(ids(three(), &live(&[3, 5]), &[3, 4, 5]), [3, 4, 5]);
        // All are gone.
        assert_eq!(ids(three(), &live(&[]), &[3, 4, 5]), [0, 1, 2]);
        // With fewer replicas, the extra brokers also return, to be drained.
        assert_eq!(ids(json!({"replicas": 1}), &live(&[3, 4, 5]), &[3, 4, 5]), [3, 4, 5]);
    }

    /// The operator crashed after creating the first StatefulSet, before writing a status.
    #[test]
    fn partially_recreated_cluster_keeps_ids() {
        let live = |claims: &[i32]| Live {
            sets: vec![set(&3)],
            claims: claims.iter().map(claim).collect(),
            ..Live::default()
        };
        assert_eq!(ids(json!({"replicas": 3}), &live(&[3, 4, 5]), &[3, 4, 5]), [3, 4, 5]);
        // One volume is gone, so its broker replicates from the others.
        assert_eq!(ids(json!({"replicas": 3}), &live(&[3, 5]), &[3, 4, 5]), [3, 4, 5]);
    }

    #[test]
    fn running_departing_brokers_are_not_restored() {
        let claims = [0, 1, 2].iter().map(claim).collect();
        let mut live =
            Live { sets: [0, 1, 2].iter().map(set).collect(), claims, ..Live::default() };
        assert_eq!(ids(json!({"replicas": 2}), &live, &[0, 1, 2]), [0, 1]);
        live.sets.pop();
        live.status.scaling = Some(crds::Scaling { removing: vec![2], ..Default::default() });
        assert_eq!(ids(json!({"replicas": 2}), &live, &[0, 1, 2]), [0, 1]);
        let recorded =
            Recorded { bootstrapped: true, brokers: vec![0, 1, 2], ..Recorded::default() };
        assert_eq!(
            (
                peak_broker_count(&[0, 1], &live, &recorded.members),
                data_brokers(&[0, 1], &live, &recorded)
            ),
            (3, vec![0, 1])
        );
    }

    #[test]
    fn never_created_volume_is_not_lost() {
        let live = Live { claims: [0, 3].iter().map(claim).collect(), ..Live::default() };
        let recorded = Recorded { bootstrapped: true, brokers: vec![0, 1], ..Recorded::default() };
        assert_eq!(data_brokers(&[0, 1, 2, 3], &live, &recorded), [0, 1, 3]);
        assert_eq!(data_brokers(&[0, 1, 2, 3], &live, &Recorded::default()), [0, 1, 2, 3]);
    }
}
