//! A cluster to play with: brokers, replicas, voters and StatefulSets as numbers, and an operator that may be killed
//! anywhere. It checks, at every action, what must never happen.

mod actions;
mod parts;
mod passes;
mod situation;

use std::collections::{BTreeMap, BTreeSet};

use crds::Scaling;

use super::{voter_count, wanted_ids};
use crate::safety::Copies;
use crate::verdict::Verdict;

pub(super) use parts::{Claim, Kill, Pod};

#[derive(Clone, Debug)]
pub(super) struct World {
    pub(super) replicas: i32,
    pub(super) remove: Vec<i32>,
    pub(super) version: u32,
    /// Versions whose pods crash.
    pub(super) bad: BTreeSet<u32>,
    pub(super) pods: BTreeMap<i32, Pod>,
    /// Pods that end, and passes until they have.
    pub(super) ending: BTreeMap<i32, u8>,
    /// Replicas by broker.
    pub(super) load: BTreeMap<i32, u64>,
    pub(super) registered: BTreeSet<i32>,
    /// Brokers whose pods are ready and that the controller has not admitted yet.
    pub(super) fenced: BTreeSet<i32>,
    pub(super) voters: BTreeSet<i32>,
    pub(super) first_voters: usize,
    /// Whether it is written down that the cluster exists.
    pub(super) founded: bool,
    /// Voters whose disks were lost: the vote is that of a data folder that is no more.
    pub(super) lost: BTreeSet<i32>,
    pub(super) leader: i32,
    pub(super) volumes: BTreeMap<i32, Claim>,
    /// Copies of the topics that the cluster makes itself, once they are there.
    pub(super) own_topics: BTreeMap<String, Copies>,
    /// The version of the brokers to whose level features were raised.
    pub(super) features: u32,
    /// Whether they are to stay there.
    pub(super) keep_features: bool,
    /// Whether the controller refuses to raise them.
    pub(super) refuses_features: bool,
    pub(super) delete_volumes: bool,
    pub(super) replace_lost: bool,
    /// Brokers that have something alone.
    pub(super) sole: BTreeSet<i32>,
    /// Replicas that are not in sync, by broker.
    pub(super) behind: BTreeMap<i32, u64>,
    /// Replicas, by broker, of partitions that nobody leads until there is an unclean election: they are never in sync.
    pub(super) unelectable: BTreeMap<i32, u64>,
    /// Whether the brokers count these among those that are behind, as older releases do.
    pub(super) counts_all_as_behind: bool,
    /// Whether somebody makes a topic while a removed broker still runs, and it gets the only replica.
    pub(super) makes_topic: bool,
    /// How many topics have been made so.
    pub(super) made_topics: u64,
    /// Whether somebody restarts all StatefulSets in the next pass.
    pub(super) restarts_sets: bool,
    /// Most brokers of a zone that restart together.
    pub(super) together: usize,
    /// Zones by broker.
    pub(super) zones: BTreeMap<i32, &'static str>,
    /// Pairs of brokers that some partition cannot do without.
    pub(super) pairs: Vec<[i32; 2]>,
    /// Whether the brokers are of a release that says nothing of either.
    pub(super) old_release: bool,
    /// Whether no claim can be made.
    pub(super) no_claims: bool,
    /// Whether votes can be given.
    pub(super) no_votes: bool,
    /// Brokers that work and whose pods are not ready.
    pub(super) unready: BTreeSet<i32>,
    /// Brokers that work and whose nodes are not heard from.
    pub(super) unheard: BTreeSet<i32>,
    /// Whether brokers answer at all.
    pub(super) silent: bool,
    /// Whether they answer that nobody leads.
    pub(super) leaderless: bool,
    /// A topic that cannot move.
    pub(super) blocked: Option<String>,
    /// What the status says, the only memory.
    pub(super) scaling: Scaling,
    pub(super) known: BTreeSet<i32>,
    /// Brokers restarted or removed, in order.
    pub(super) log: Vec<String>,
    pub(super) verdict: Option<Verdict>,
    /// What the last pass that had nothing to do added to `Ready`.
    pub(super) shortcomings: Option<String>,
}

impl World {
    /// A cluster of so many brokers that has come up, with three replicas on each.
    pub(super) fn of(brokers: i32) -> Self {
        let ids: Vec<i32> = (0..brokers).collect();
        let mut world = Self {
            replicas: brokers,
            remove: Vec::new(),
            version: 1,
            bad: BTreeSet::new(),
            pods: BTreeMap::new(),
            ending: BTreeMap::new(),
            load: ids.iter().map(|id| (*id, 3)).collect(),
            registered: BTreeSet::new(),
            fenced: BTreeSet::new(),
            voters: ids.iter().copied().take(voter_count(ids.len())).collect(),
            first_voters: voter_count(ids.len()),
            founded: false,
            lost: BTreeSet::new(),
            leader: 0,
            volumes: BTreeMap::new(),
            own_topics: BTreeMap::new(),
            features: 1,
            keep_features: false,
            refuses_features: false,
            delete_volumes: false,
            replace_lost: false,
            sole: BTreeSet::new(),
            behind: BTreeMap::new(),
            unelectable: BTreeMap::new(),
            counts_all_as_behind: false,
            makes_topic: false,
            made_topics: 0,
            restarts_sets: false,
            together: 1,
            zones: BTreeMap::new(),
            pairs: Vec::new(),
            old_release: false,
            no_claims: false,
            no_votes: false,
            unready: BTreeSet::new(),
            unheard: BTreeSet::new(),
            silent: false,
            leaderless: false,
            blocked: None,
            scaling: Scaling::default(),
            known: BTreeSet::new(),
            log: Vec::new(),
            verdict: None,
            shortcomings: None,
        };
        world.run_passes();
        world.log.clear();
        world
    }

    pub(super) fn wanted(&self) -> Vec<i32> {
        let live: Vec<i32> = self.pods.keys().chain(&self.known).copied().collect();
        wanted_ids(self.replicas, &self.remove, &live)
    }

    pub(super) fn ids(&self) -> Vec<i32> {
        self.pods.keys().copied().collect()
    }
}
