//! Infers a cluster's brokers from its remaining objects, so that a recreated Cluster adopts its
//! volumes and IDs. No I/O.

use std::collections::BTreeSet;

use crds::cluster::Brokers;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;

use super::defaults::{FEW, Habits};
use super::dereference::Live;
use super::identity::{Identity, Noted};
use super::plan::wanted_ids;
use crate::api;
use crate::labels::BROKER_ID;
use crate::volumes::has_volume;

/// Returns the desired broker IDs, sorted.
///
/// Brokers that existed when the Cluster was deleted return even if the spec now asks for fewer,
/// since only a running broker can be drained.
pub(super) fn broker_ids(spec: &Brokers, live: &Live, noted: &Noted) -> Vec<i32> {
    let mut ids = wanted_ids(spec.replicas, &spec.remove_ids, &known_ids(live, noted));
    let stranded: Vec<i32> = stranded(live, noted).filter(|id| !ids.contains(id)).collect();
    ids.extend(stranded);
    ids.sort_unstable();
    ids
}

/// Returns the existing brokers according to the best available evidence.
fn known_ids(live: &Live, noted: &Noted) -> Vec<i32> {
    let (mut reported, volumes) = (reported_ids(live), volume_ids(live));
    if !reported.is_empty() {
        if live.status.brokers.is_empty() {
            // The Cluster may be partially recreated, with only some StatefulSets.
            reported.extend(&noted.brokers);
        }
        Vec::from_iter(reported)
    } else if volumes.is_empty() || noted.brokers.is_empty() {
        // Nothing is left, or an older release did not record the brokers.
        volumes
    } else {
        noted.brokers.clone()
    }
}

/// Brokers that have a StatefulSet, or had one when the status was last written.
fn reported_ids(live: &Live) -> BTreeSet<i32> {
    set_ids(live).into_iter().chain(live.status.brokers.iter().map(|broker| broker.id)).collect()
}

/// Returns brokers that were never removed but have only a volume.
fn stranded(live: &Live, noted: &Noted) -> impl Iterator<Item = i32> {
    let (sets, volumes) = (set_ids(live), volume_ids(live));
    let removing = live.status.scaling.as_ref().map(|s| s.removing.as_slice()).unwrap_or_default();
    noted
        .brokers
        .iter()
        .copied()
        .filter(move |id| volumes.contains(id) && !sets.contains(id) && !removing.contains(id))
}

/// Returns the desired or existing brokers that have or had a volume. One that was never created,
/// for example due to a quota, does not count as lost.
pub(super) fn holders(wanted: &[i32], live: &Live, noted: &Noted) -> Vec<i32> {
    let all: BTreeSet<i32> = wanted.iter().copied().chain(set_ids(live)).collect();
    // There is no data before bootstrap, and older releases did not record brokers.
    let is_known = noted.founded && !noted.brokers.is_empty();
    let unbound = live.claims.iter().filter(|claim| !has_volume(claim));
    let unbound: Vec<i32> = unbound.filter_map(claim_id).collect();
    let mut volumes = volume_ids(live);
    volumes.retain(|id| !unbound.contains(id));
    let holds = |id: &i32| !is_known || volumes.contains(id) || noted.brokers.contains(id);
    all.into_iter().filter(holds).collect()
}

/// Returns the peak broker count, including departing brokers.
pub(super) fn most(wanted: &[i32], live: &Live) -> usize {
    let removing = live.status.scaling.iter().flat_map(|scaling| scaling.removing.iter().copied());
    let all: BTreeSet<i32> = wanted.iter().copied().chain(set_ids(live)).chain(removing).collect();
    all.len()
}

/// Returns the past durability settings, given the peak broker count. Assumes the worst for a
/// growing cluster of unknown release. Recreating a missing StatefulSet is not growth.
pub(super) fn habits(live: &Live, identity: Option<&Identity>, most: usize) -> Habits {
    let noted = identity.map(|identity| identity.noted.clone()).unwrap_or_default();
    let has_few = (1..FEW).contains(&reported_ids(live).len());
    let grows = !noted.founded && has_few && most >= FEW;
    Habits { is_replicated: noted.replicated, is_strict: noted.strict || grows }
}

pub(super) fn set_ids(live: &Live) -> Vec<i32> {
    live.sets.iter().filter(|set| !api::is_deleted(*set)).filter_map(broker_id).collect()
}

pub(super) fn volume_ids(live: &Live) -> Vec<i32> {
    let mut ids: Vec<i32> = live.claims.iter().filter_map(claim_id).collect();
    ids.extend(&live.unlabelled);
    ids
}

fn claim_id(claim: &PersistentVolumeClaim) -> Option<i32> {
    claim.metadata.labels.as_ref()?.get(BROKER_ID)?.parse().ok().filter(|id| *id >= 0)
}

pub(crate) fn broker_id(set: &StatefulSet) -> Option<i32> {
    set.metadata.labels.as_ref()?.get(BROKER_ID)?.parse().ok().filter(|id| *id >= 0)
}

#[cfg(test)]
mod tests {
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

    fn ids(spec: Value, live: &Live, noted: &[i32]) -> Vec<i32> {
        let noted = Noted { brokers: noted.into(), ..Noted::default() };
        broker_ids(&serde_json::from_value(spec).unwrap(), live, &noted)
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
        let noted = Noted { founded: true, brokers: vec![0, 1, 2], ..Noted::default() };
        assert_eq!((most(&[0, 1], &live), holders(&[0, 1], &live, &noted)), (3, vec![0, 1]));
    }

    #[test]
    fn never_created_volume_is_not_lost() {
        let live = Live { claims: [0, 3].iter().map(claim).collect(), ..Live::default() };
        let noted = Noted { founded: true, brokers: vec![0, 1], ..Noted::default() };
        assert_eq!(holders(&[0, 1, 2, 3], &live, &noted), [0, 1, 3]);
        assert_eq!(holders(&[0, 1, 2, 3], &live, &Noted::default()), [0, 1, 2, 3]);
    }
}
