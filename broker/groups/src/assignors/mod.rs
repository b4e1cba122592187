//! Server-side partition assignors for consumer groups (KIP-848) and share groups (KIP-932).
//!
//! Identical subscriptions are stored once ([`Subject::subscriptions`]), so the cost is
//! proportional to the sum of members and partitions, not their product.

mod range;
pub(crate) mod simple;
mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Str, Uuid};

/// Partitions by topic. No topic is empty.
pub type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// An assignor that a member may ask for as `serverAssignor`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assignor {
    /// Balances partitions evenly and preserves existing assignments where possible.
    Uniform,
    /// Assigns each member a range of every topic. Topics with equal partition counts get the same
    /// ranges.
    Range,
}

/// The input of an assignor.
#[derive(Debug, Default)]
pub struct Subject<'a> {
    /// Unique members, sorted by id.
    pub members: Vec<Candidate<'a>>,
    /// Distinct subscriptions, as ascending indexes into `topics`.
    pub subscriptions: Vec<Vec<usize>>,
    /// Unique topics and their partition counts.
    pub topics: Vec<(Uuid, usize)>,
}

/// A member as an assignor sees it.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'a> {
    pub id: &'a Str,
    pub instance_id: Option<&'a Str>,
    /// Index into [`Subject::subscriptions`].
    pub subscription: usize,
    /// The previous target assignment.
    pub target: &'a Partitions,
}

/// Topics that the same members subscribe to.
struct Pool {
    /// Ascending indexes into [`Subject::topics`].
    topics: Vec<usize>,
    /// Ascending indexes into [`Subject::members`].
    members: Vec<usize>,
}

impl Assignor {
    /// All assignors. The first is Kafka's default.
    pub const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// Returns the name used by clients.
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Looks up an assignor by name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Assigns each subscribed partition to one subscriber. The result is in member order.
    pub fn assign(self, subject: &Subject<'_>) -> Vec<Partitions> {
        match self {
            Self::Uniform => uniform::assign(subject),
            Self::Range => range::assign(subject),
        }
    }
}

impl Subject<'_> {
    /// Groups topics by their set of subscribers. Each subscribed topic is in one pool.
    fn pools(&self) -> Vec<Pool> {
        let mut members = vec![Vec::new(); self.subscriptions.len()];
        for (index, member) in self.members.iter().enumerate() {
            members[member.subscription].push(index);
        }
        let mut subscriptions = vec![Vec::new(); self.topics.len()];
        for (index, topics) in self.subscriptions.iter().enumerate() {
            if !members[index].is_empty() {
                topics.iter().for_each(|topic| subscriptions[*topic].push(index));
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
                subscriptions.iter().flat_map(|index| members[*index].iter().copied()).collect();
            all.sort_unstable();
            Pool { topics, members: all }
        };
        topics.into_iter().map(pool).collect()
    }
}

#[cfg(test)]
mod tests;
