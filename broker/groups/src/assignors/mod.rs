//! Which member of a consumer group shall have which partition, decided by the coordinator (KIP-848).
//!
//! Members with the same subscription are described once ([`Subject::subscriptions`]), so that the work grows with the members and
//! the partitions, not with their product.

mod range;
mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Str, Uuid};

/// Partitions by topic. No topic is empty.
pub type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// An assignor that a member may ask for as `serverAssignor`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assignor {
    /// Every member has as many partitions as the others, and keeps what it has as far as that allows.
    Uniform,
    /// Of every topic each member has a range of partitions; the ranges of topics with as many partitions are the same.
    Range,
}

/// A group as an assignor sees it.
#[derive(Debug, Default)]
pub struct Subject<'a> {
    /// In the order of their ids, each once.
    pub members: Vec<Candidate<'a>>,
    /// The different subscriptions: places in `topics`, ascending.
    pub subscriptions: Vec<Vec<usize>>,
    /// Topics with their numbers of partitions, each once.
    pub topics: Vec<(Uuid, usize)>,
}

/// A member as an assignor sees it.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'a> {
    pub id: &'a Str,
    pub instance_id: Option<&'a Str>,
    /// The place of its subscription in [`Subject::subscriptions`].
    pub subscription: usize,
    /// What it was to have until now.
    pub target: &'a Partitions,
}

/// Topics that the same members subscribe to.
struct Pool {
    /// Places in [`Subject::topics`], ascending.
    topics: Vec<usize>,
    /// Places in [`Subject::members`], ascending.
    members: Vec<usize>,
}

impl Assignor {
    /// All of them; the first is Kafka's default.
    pub const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// The name that clients know it by.
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// The assignor of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Gives every partition of a topic that somebody subscribes to to one member that does; in the order of the members.
    pub fn assign(self, subject: &Subject<'_>) -> Vec<Partitions> {
        match self {
            Self::Uniform => uniform::assign(subject),
            Self::Range => range::assign(subject),
        }
    }
}

impl Subject<'_> {
    /// Puts topics with the same subscribers together. Each topic with a subscriber is in one pool.
    fn pools(&self) -> Vec<Pool> {
        let mut members = vec![Vec::new(); self.subscriptions.len()];
        for (place, member) in self.members.iter().enumerate() {
            members[member.subscription].push(place);
        }
        let mut subscriptions = vec![Vec::new(); self.topics.len()];
        for (place, topics) in self.subscriptions.iter().enumerate() {
            if !members[place].is_empty() {
                topics.iter().for_each(|topic| subscriptions[*topic].push(place));
            }
        }
        let mut topics: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
        for (topic, subscriptions) in subscriptions.into_iter().enumerate() {
            if !subscriptions.is_empty() {
                topics.entry(subscriptions).or_default().push(topic);
            }
        }
        let pool = |(subscriptions, topics): (Vec<usize>, Vec<usize>)| {
            let mut all: Vec<usize> =
                subscriptions.iter().flat_map(|place| members[*place].iter().copied()).collect();
            all.sort_unstable();
            Pool { topics, members: all }
        };
        topics.into_iter().map(pool).collect()
    }
}

#[cfg(test)]
mod tests;
