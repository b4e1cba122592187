//! The planner's input state, before any broker query.

use crds::Scaling;

use super::scale_up::without;
use super::{Volume, listed};
use crate::cluster_info::defaults::OwnTopic;
use crate::names::cluster as names;
use crate::workload::PodState;

/// An existing broker or dedicated controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Seen {
    pub(crate) id: i32,
    /// Whether its StatefulSet matches the spec, and its pod matches or is about to.
    pub(crate) current: bool,
    /// Whether no pod replacement is pending.
    pub(crate) rolled_out: bool,
    /// Whether its pod survives StatefulSet changes until its turn.
    pub(crate) keeps_pod: bool,
    /// Whether its container is running and still within the startup period.
    pub(crate) starting: bool,
    /// Whether its eviction was granted just now.
    pub(crate) evicted: bool,
    /// Whether its container runs, ready or not, as far as is known.
    pub(crate) runs: bool,
    /// Whether it is unready only because its node is unreachable.
    pub(crate) unheard: bool,
    pub(crate) pod: Option<PodState>,
    /// Whether its pod is scheduled and not terminating, which protects its volume from deletion.
    pub(crate) holds: bool,
    /// Whether its pod is being deleted.
    pub(crate) ending: bool,
    /// Whether a pod annotation accepts the loss of its data.
    pub(crate) given_up: bool,
    /// Whether it would join rather than bootstrap when starting with an empty volume.
    pub(crate) joins: bool,
    /// Whether it would join once its StatefulSet is up to date.
    pub(crate) can_join: bool,
    /// Whether its volume is missing and must not be recreated yet.
    pub(crate) withheld: bool,
    /// Its zone, which is its rack, if it has one.
    pub(crate) zone: Option<String>,
    pub(crate) volume: Option<Volume>,
}

impl Seen {
    pub(super) fn is_ready(&self) -> bool {
        self.rolled_out && self.pod == Some(PodState::Ready)
    }

    /// Returns whether the container is running, ready or not.
    pub(super) fn works(&self) -> bool {
        self.runs || self.is_ready()
    }

    /// Returns whether it has been running longer than log recovery should take.
    pub(super) fn has_run_for_long(&self) -> bool {
        self.runs && !self.starting && !self.unheard
    }

    /// Returns whether its volume exists and is not about to disappear.
    fn has_volume(&self) -> bool {
        let is_there = |volume: &Volume| volume.lost.is_none() && (!volume.deleted || self.holds);
        self.volume.as_ref().is_some_and(is_there)
    }

    /// Whether its volume's claim has been deleted, and only the pod still keeps it.
    pub(super) fn is_last_hold(&self) -> bool {
        self.holds && self.volume.as_ref().is_some_and(|volume| volume.deleted)
    }
}

/// The observed state of a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Situation {
    /// Name of the cluster, for messages.
    pub(crate) name: String,
    /// Desired node IDs, sorted.
    pub(crate) wanted: Vec<i32>,
    /// IDs of dedicated controllers, whether desired or not.
    pub(crate) controllers: Vec<i32>,
    /// Desired controllers whose address every node has. Only these may vote.
    pub(crate) reachable_controllers: Vec<i32>,
    /// Nodes that have a StatefulSet, sorted.
    pub(crate) brokers: Vec<Seen>,
    /// IDs with a remaining pod or StatefulSet, including terminating ones.
    pub(crate) lingering: Vec<i32>,
    /// IDs that have all their claims, including former brokers.
    pub(crate) claims: Vec<i32>,
    /// The last recorded scaling operation.
    pub(crate) scaling: Scaling,
    /// Whether the bootstrap has been recorded.
    pub(crate) founded: bool,
    /// Number of initial voters.
    pub(crate) first_voters: usize,
    /// The last recorded voters.
    pub(crate) voters: Vec<i32>,
    pub(crate) own_topics: Vec<OwnTopic>,
    /// Whether to delete the volumes of removed brokers.
    pub(crate) delete_volumes: bool,
    /// Whether lost volumes are replaced automatically.
    pub(crate) replace_lost: bool,
    /// Whether features keep their levels after an upgrade.
    pub(crate) keep_features: bool,
    /// Maximum number of brokers in one zone that may restart together.
    pub(crate) together: usize,
    /// Reassignment throttle in bytes per second per broker.
    pub(crate) bandwidth: Option<u64>,
}

impl Situation {
    /// Returns the existing brokers that remain.
    pub(super) fn staying(&self) -> impl Iterator<Item = &Seen> {
        self.brokers.iter().filter(|b| self.wanted.contains(&b.id))
    }

    /// Returns the IDs of existing brokers to remove.
    pub(super) fn leaving(&self) -> Vec<i32> {
        let ids = self.brokers.iter().map(|b| b.id);
        ids.filter(|id| !self.wanted.contains(id)).collect()
    }

    /// Returns the desired nodes that store partitions.
    pub(super) fn wanted_brokers(&self) -> Vec<i32> {
        without(&self.wanted, &self.controllers)
    }

    /// Returns whether the spec has dedicated controllers.
    pub(super) fn wants_controllers(&self) -> bool {
        self.wanted.iter().any(|id| self.controllers.contains(id))
    }

    pub(super) fn listed(&self, ids: &[i32]) -> String {
        listed(ids, &self.controllers)
    }

    /// Returns the name of the claim that a message about this node should refer to.
    pub(super) fn claim(&self, node: &Seen) -> String {
        node.volume.as_ref().map_or_else(|| names::volume(&self.name, node.id), |v| v.claim.clone())
    }

    pub(super) fn pod(&self, id: i32) -> String {
        names::pod(&self.name, id)
    }

    /// Returns whether a broker has its volume, or would have one once created.
    pub(super) fn has_volume(&self, id: i32) -> bool {
        match self.brokers.iter().find(|b| b.id == id) {
            Some(broker) => broker.has_volume(),
            None => self.claims.contains(&id),
        }
    }

    /// Returns whether the cluster has and wants exactly one broker.
    pub(super) fn is_alone(&self) -> bool {
        self.brokers.len() == 1 && self.wanted.len() == 1
    }

    /// Returns whether all desired brokers work, while a departing one is down or awaits
    /// unregistration.
    pub(super) fn is_only_a_leaving_one_broken(&self) -> bool {
        let is_broken = |b: &Seen| !self.wanted.contains(&b.id) && !b.is_ready();
        let is_one_broken = self.brokers.iter().any(is_broken) || self.gone().next().is_some();
        self.away().next().is_none() && is_one_broken
    }

    /// Ids of brokers that are being removed and have neither StatefulSet nor pod any more.
    pub(super) fn gone(&self) -> impl Iterator<Item = i32> {
        let is_there =
            |id: &i32| self.lingering.contains(id) || self.brokers.iter().any(|b| b.id == *id);
        self.scaling.removing.iter().copied().filter(move |id| !is_there(id))
    }

    /// Returns the desired brokers that are unready or about to stop.
    pub(super) fn away(&self) -> impl Iterator<Item = i32> {
        let works = |id: i32| self.brokers.iter().any(|b| b.id == id && b.is_ready() && !b.evicted);
        self.wanted.iter().copied().filter(move |id| !works(*id))
    }
}
