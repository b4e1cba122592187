//! Partitions with their subscribers and ownership claims.

use std::cmp::Ordering;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use protocol::Str;

use super::pool::Pool;
use crate::TopicPartition;
use crate::consumer::assignor::Member;

/// Ownership claims on a partition.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim {
    /// The claimant with the latest generation, or `None` on a tie.
    owner: Option<usize>,
    /// Latest generation of any claim.
    generation: i32,
    last_claimant: Option<usize>,
    /// Whether there are claimants other than `last_claimant`.
    is_contested: bool,
}

impl Claim {
    const NONE: Self =
        Self { owner: None, generation: i32::MIN, last_claimant: None, is_contested: false };

    fn add(&mut self, rank: usize, generation: i32, is_subscribed: bool) {
        if self.last_claimant == Some(rank) {
            return;
        }
        self.is_contested |= self.last_claimant.is_some();
        self.last_claimant = Some(rank);
        if !is_subscribed {
            return;
        }
        match generation.cmp(&self.generation) {
            Ordering::Greater => (self.owner, self.generation) = (Some(rank), generation),
            Ordering::Equal => self.owner = None,
            Ordering::Less => {}
        }
    }

    /// Returns whether the member can take the partition without another revoking it first.
    pub(super) fn allows(&self, rank: usize) -> bool {
        let is_uncontested =
            !self.is_contested && self.last_claimant.is_none_or(|claimant| claimant == rank);
        is_uncontested || self.owner == Some(rank)
    }
}

/// A group with members indexed by rank and partitions by global position.
pub(super) struct Group {
    pub(super) partitions: Vec<TopicPartition>,
    pub(super) claims: Vec<Claim>,
    /// Partition range and sorted subscribers of each topic.
    topics: Vec<(Range<usize>, Vec<usize>)>,
}

impl Group {
    pub(super) fn new(members: &[&Member], counts: &BTreeMap<Str, i32>) -> Self {
        let mut indexes = HashMap::with_capacity(counts.len());
        let mut partitions = Vec::new();
        let mut topics = Vec::with_capacity(counts.len());
        for (topic, count) in counts {
            let begin = partitions.len();
            partitions.extend((0..*count).map(|p| TopicPartition::new(topic.clone(), p)));
            indexes.insert(topic, topics.len());
            topics.push((begin..partitions.len(), Vec::new()));
        }
        for (rank, member) in members.iter().enumerate() {
            for topic in &member.subscription.topics {
                let Some(index) = indexes.get(topic) else { continue };
                let subscribers: &mut Vec<usize> = &mut topics[*index].1;
                // A subscription may list a topic twice.
                if subscribers.last() != Some(&rank) {
                    subscribers.push(rank);
                }
            }
        }
        let mut claims = vec![Claim::NONE; partitions.len()];
        for (rank, member) in members.iter().enumerate() {
            let subscription = &member.subscription;
            for owned in &subscription.owned {
                let Some((range, subscribers)) = indexes.get(&owned.topic).map(|p| &topics[*p])
                else {
                    continue;
                };
                // The topic may have been recreated with fewer partitions.
                let number = usize::try_from(owned.partition).unwrap_or(usize::MAX);
                if number < range.len() {
                    let is_subscribed = subscribers.binary_search(&rank).is_ok();
                    claims[range.start + number].add(rank, subscription.generation, is_subscribed);
                }
            }
        }
        Self { partitions, claims, topics }
    }

    /// Returns the pools of subscribed topics, most constrained (fewest subscribers) first.
    pub(super) fn pools(&self) -> Vec<Pool> {
        let mut pool_indexes: HashMap<&[usize], usize> = HashMap::new();
        let mut pools: Vec<Pool> = Vec::new();
        for (range, subscribers) in &self.topics {
            if subscribers.is_empty() {
                continue;
            }
            let at = *pool_indexes.entry(subscribers).or_insert_with(|| {
                pools.push(Pool::new(subscribers));
                pools.len() - 1
            });
            let pool = &mut pools[at];
            for partition in range.clone() {
                let owner = self.claims[partition].owner;
                match owner.and_then(|rank| pool.members.binary_search(&rank).ok()) {
                    Some(index) => pool.owned[index].push(partition),
                    None => pool.unowned.push(partition),
                }
            }
        }
        for owned in pools.iter_mut().flat_map(|pool| &mut pool.owned) {
            // Interleave topics, so that a member that sheds partitions keeps some of each.
            owned.sort_unstable_by_key(|at| (self.partitions[*at].partition, *at));
        }
        pools.sort_by_key(|pool| pool.members.len());
        pools
    }
}
