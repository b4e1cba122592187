//! Which partitions there are, which members may have them, and which ones say that they do.

use std::cmp::Ordering;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use protocol::Str;

use super::pool::Pool;
use crate::TopicPartition;
use crate::consumer::assignor::Member;

/// Which members say that they have a partition.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim {
    /// The member that may keep it. When several say that they have it, it is the one that got it last; `None` when that does not
    /// decide it.
    owner: Option<usize>,
    /// The latest one in which somebody got it.
    generation: i32,
    last_claimant: Option<usize>,
    /// Not only `last_claimant`.
    is_disputed: bool,
}

impl Claim {
    const NONE: Self =
        Self { owner: None, generation: i32::MIN, last_claimant: None, is_disputed: false };

    fn add(&mut self, rank: usize, generation: i32, subscribes: bool) {
        if self.last_claimant == Some(rank) {
            return;
        }
        self.is_disputed |= self.last_claimant.is_some();
        self.last_claimant = Some(rank);
        if !subscribes {
            return;
        }
        match generation.cmp(&self.generation) {
            Ordering::Greater => (self.owner, self.generation) = (Some(rank), generation),
            Ordering::Equal => self.owner = None,
            Ordering::Less => {}
        }
    }

    /// Whether the member can have the partition at once, since nobody else has to give it up before.
    pub(super) fn allows(&self, rank: usize) -> bool {
        let has_no_other = !self.is_disputed && self.last_claimant.is_none_or(|one| one == rank);
        has_no_other || self.owner == Some(rank)
    }
}

/// Members by their rank, partitions by their place among all.
pub(super) struct Group {
    pub(super) partitions: Vec<TopicPartition>,
    pub(super) claims: Vec<Claim>,
    /// Of each topic: where its partitions begin and end, and who subscribes to it, ascending.
    topics: Vec<(Range<usize>, Vec<usize>)>,
}

impl Group {
    pub(super) fn new(members: &[&Member], counts: &BTreeMap<Str, i32>) -> Self {
        let mut places = HashMap::with_capacity(counts.len());
        let mut partitions = Vec::new();
        let mut topics = Vec::with_capacity(counts.len());
        for (topic, count) in counts {
            let begin = partitions.len();
            partitions.extend((0..*count).map(|p| TopicPartition::new(topic.clone(), p)));
            places.insert(topic, topics.len());
            topics.push((begin..partitions.len(), Vec::new()));
        }
        for (rank, member) in members.iter().enumerate() {
            for topic in &member.subscription.topics {
                let Some(place) = places.get(topic) else { continue };
                let subscribers: &mut Vec<usize> = &mut topics[*place].1;
                // It may name a topic twice.
                if subscribers.last() != Some(&rank) {
                    subscribers.push(rank);
                }
            }
        }
        let mut claims = vec![Claim::NONE; partitions.len()];
        for (rank, member) in members.iter().enumerate() {
            let subscription = &member.subscription;
            for owned in &subscription.owned {
                let Some((range, subscribers)) = places.get(&owned.topic).map(|p| &topics[*p])
                else {
                    continue;
                };
                // The topic may have been deleted and made anew with fewer partitions.
                let number = usize::try_from(owned.partition).unwrap_or(usize::MAX);
                if number < range.len() {
                    let subscribes = subscribers.binary_search(&rank).is_ok();
                    claims[range.start + number].add(rank, subscription.generation, subscribes);
                }
            }
        }
        Self { partitions, claims, topics }
    }

    /// The topics that somebody subscribes to, those with the fewest subscribers first: there is least choice.
    pub(super) fn pools(&self) -> Vec<Pool> {
        let mut found: HashMap<&[usize], usize> = HashMap::new();
        let mut pools: Vec<Pool> = Vec::new();
        for (range, subscribers) in &self.topics {
            if subscribers.is_empty() {
                continue;
            }
            let at = *found.entry(subscribers).or_insert_with(|| {
                pools.push(Pool::new(subscribers));
                pools.len() - 1
            });
            let pool = &mut pools[at];
            for partition in range.clone() {
                let owner = self.claims[partition].owner;
                match owner.and_then(|rank| pool.members.binary_search(&rank).ok()) {
                    Some(place) => pool.owned[place].push(partition),
                    None => pool.free.push(partition),
                }
            }
        }
        for owned in pools.iter_mut().flat_map(|pool| &mut pool.owned) {
            // Who has to give some up keeps partitions of all topics.
            owned.sort_unstable_by_key(|at| (self.partitions[*at].partition, *at));
        }
        pools.sort_by_key(|pool| pool.members.len());
        pools
    }
}
