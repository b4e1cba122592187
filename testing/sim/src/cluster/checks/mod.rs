//! The guarantees that a run checks.
//!
//! Each broker reports every change of a replica and every committed metadata image to its
//! [`Observer`], before any client can see the effect. From these reports the [`Checker`] derives
//! what is committed, and compares it with what replicas hold and what clients are told.

pub(super) mod contents;
mod durability;
pub(super) mod groups;
mod history;
mod keyed;
mod metadata;
pub(super) mod points;
pub(super) mod progress;
pub(super) mod queues;
mod replicas;
pub(super) mod standby;
pub(super) mod tiers;
pub(super) mod transactions;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use broker::simulation::{self, ReplicaEvent};
use quorum::MetadataImage;
use quorum::node::QuorumNode;
use quorum::raft::VoterSet;
use replica::Replica;
use sim_runtime::Process;

use super::Key;
use super::archiving::TABLE_TOPIC;
use super::world::World;
use crate::metadata_check::MetadataChecker;
use history::History;
use replicas::ReplicaState;

#[derive(Debug, Default)]
pub(super) struct Checker {
    pub(super) metadata: MetadataChecker,
    /// The voters as of the newest image.
    pub(super) voters: Option<VoterSet>,
    /// The last reported state of each machine's replicas, which outlives a process.
    pub(super) replicas: BTreeMap<(usize, Key), ReplicaState>,
    /// The replicas whose disks were damaged, and that have not been in sync since. The metadata may
    /// list them as eligible, so they are checked only when they lead.
    pub(super) unverified: BTreeSet<(usize, Key)>,
    pub(super) partitions: BTreeMap<Key, History>,
    pub(super) groups: groups::GroupChecker,
    pub(super) transactions: transactions::TransactionChecker,
    pub(super) queues: queues::QueueChecker,
    pub(super) roles: standby::RoleChecker,
    pub(super) producer_ids: BTreeSet<i64>,
}

impl Checker {
    pub(super) fn history(&mut self, key: Key) -> &mut History {
        self.partitions.entry(key).or_default()
    }

    pub(super) fn committed_end(&self, key: Key) -> i64 {
        self.partitions.get(&key).map_or(0, |history| history.end)
    }

    pub(super) fn log_end(&self, machine: usize, key: Key) -> Option<i64> {
        self.replicas.get(&(machine, key)).map(|state| state.end)
    }
}

/// Returns whether the name of a topic or a partition directory is that of a compacted one.
pub(super) fn is_compacted(name: &str) -> bool {
    (name.starts_with("__") && !name.starts_with(queues::STATE_TOPIC))
        || name.starts_with(TABLE_TOPIC)
}

/// Receives the reports of one machine's broker.
pub(super) struct Observer {
    pub(super) world: Rc<World>,
    pub(super) machine: usize,
}

impl simulation::Observer for Observer {
    fn replica(&self, event: ReplicaEvent, key: Key, replica: &Replica) {
        if !Process::current().is_killed() {
            replicas::check(&self.world, self.machine, event, key, replica);
        }
    }

    fn image(&self, node: &QuorumNode, image: &Arc<MetadataImage>) {
        if !Process::current().is_killed() {
            self.world.machines[self.machine].inspect(|| metadata::check(&self.world, node, image));
        }
    }
}
