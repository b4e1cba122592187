//! Computes which brokers are added, removed and restarted. No I/O.

use crate::cluster_info::members::broker_id;
use crate::controllers::cluster::build;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Desired;
use crate::kubernetes::api;

/// The difference between the live and desired brokers. IDs are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Change {
    /// All existing brokers.
    pub(super) existing: Vec<i32>,
    pub(super) adds: Vec<i32>,
    pub(super) removes: Vec<i32>,
    /// Brokers and dedicated controllers that restart.
    pub(super) restarts: Vec<i32>,
    /// Existing dedicated controllers.
    pub(super) controllers: Vec<i32>,
    pub(super) desired_controllers: Vec<i32>,
    /// Maximum number of brokers in one zone that restart together.
    pub(super) max_unavailable: usize,
    /// Whether the volumes of removed brokers are deleted.
    pub(super) deletes_volumes: bool,
}

pub(super) fn change(desired: &Desired, live: &Live) -> Change {
    let sets = live.sets.iter().filter(|set| !api::is_deleted(*set));
    let mut sets: Vec<_> = sets.filter_map(|set| Some((broker_id(set)?, set))).collect();
    sets.sort_by_key(|(id, _)| *id);
    let (controllers, existing): (Vec<i32>, Vec<i32>) =
        sets.iter().map(|(id, _)| *id).partition(|id| desired.members().is_controller(*id));
    let ids = desired.broker_ids();
    let restarts = sets.iter().filter(|(id, set)| {
        let broker = desired.brokers.iter().find(|broker| broker.id == *id);
        broker.is_some_and(|broker| !build::is_current(desired, broker, set))
    });
    Change {
        adds: ids.iter().copied().filter(|id| !existing.contains(id)).collect(),
        removes: existing.iter().copied().filter(|id| !ids.contains(id)).collect(),
        restarts: restarts.map(|(id, _)| *id).collect(),
        controllers,
        desired_controllers: desired.controller_ids(),
        max_unavailable: desired.max_unavailable,
        deletes_volumes: desired.delete_volumes,
        existing,
    }
}
