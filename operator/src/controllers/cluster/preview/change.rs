//! Computes which brokers are added, removed and restarted. No I/O.

use crate::cluster_info::members::broker_id;
use crate::controllers::cluster::build;
use crate::controllers::cluster::dereference::Live;
use crate::controllers::cluster::validate::Wanted;
use crate::kubernetes::api;

/// The difference between the live and desired brokers. IDs are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Change {
    /// All existing brokers.
    pub(super) there: Vec<i32>,
    pub(super) adds: Vec<i32>,
    pub(super) removes: Vec<i32>,
    /// Brokers and dedicated controllers that restart.
    pub(super) restarts: Vec<i32>,
    /// Existing dedicated controllers.
    pub(super) controllers: Vec<i32>,
    pub(super) wanted_controllers: Vec<i32>,
    /// Maximum number of brokers in one zone that restart together.
    pub(super) together: usize,
    /// Whether the volumes of removed brokers are deleted.
    pub(super) deletes_volumes: bool,
}

pub(super) fn change(wanted: &Wanted, live: &Live) -> Change {
    let sets = live.sets.iter().filter(|set| !api::is_deleted(*set));
    let mut sets: Vec<_> = sets.filter_map(|set| Some((broker_id(set)?, set))).collect();
    sets.sort_by_key(|(id, _)| *id);
    let (controllers, there): (Vec<i32>, Vec<i32>) =
        sets.iter().map(|(id, _)| *id).partition(|id| wanted.members().is_controller(*id));
    let ids = wanted.broker_ids();
    let restarts = sets.iter().filter(|(id, set)| {
        let broker = wanted.brokers.iter().find(|broker| broker.id == *id);
        broker.is_some_and(|broker| !build::is_current(wanted, broker, set))
    });
    Change {
        adds: ids.iter().copied().filter(|id| !there.contains(id)).collect(),
        removes: there.iter().copied().filter(|id| !ids.contains(id)).collect(),
        restarts: restarts.map(|(id, _)| *id).collect(),
        controllers,
        wanted_controllers: wanted.controller_ids(),
        together: wanted.together,
        deletes_volumes: wanted.delete_volumes,
        there,
    }
}
