//! Moves all replicas off brokers that are being removed.

use std::collections::BTreeSet;

use protocol::Str;

use super::error::MoveError;
use super::load::{Loads, Weight, is_stable, size, under_way};
use super::{Blocked, Plan, Sizes, Survey};
use crate::image::{MetadataImage, PartitionImage};

/// A summary of the replicas left on departing brokers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Remaining {
    /// Replicas, including those being moved.
    pub replicas: usize,
    /// Partitions that they lead.
    pub leaders: usize,
    /// Partitions that are being moved off them.
    pub moving: usize,
    /// Bytes of those replicas.
    pub bytes: u64,
    /// Out-of-sync replicas that can catch up.
    pub behind: usize,
    /// Replicas of leaderless partitions, which cannot catch up before an unclean election.
    pub unelectable: usize,
    /// Partitions for which no other active broker has all acknowledged records.
    pub sole: usize,
    /// The topics, sorted.
    pub topics: Vec<Str>,
    /// The topics of `sole`, sorted.
    pub sole_topics: Vec<Str>,
    /// The topics of `unelectable`, sorted.
    pub unelectable_topics: Vec<Str>,
}

/// Summarizes the replicas left on `brokers`.
pub fn remaining(image: &MetadataImage, sizes: &Sizes, brokers: &[i32]) -> Remaining {
    let mut left = Remaining::default();
    let mut topics = BTreeSet::new();
    let mut sole_topics = BTreeSet::new();
    let mut unelectable_topics = BTreeSet::new();
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            let count = partition.replicas.iter().filter(|id| brokers.contains(id)).count();
            if count == 0 {
                continue;
            }
            left.replicas += count;
            left.leaders += usize::from(brokers.contains(&partition.leader));
            let is_moving = partition.removing_replicas.iter().any(|id| brokers.contains(id));
            left.moving += usize::from(is_moving);
            left.bytes += size(sizes, topic, index) * count as u64;
            topics.insert(topic.name.clone());
            if image.is_followed(partition) {
                // The archive has its records.
                continue;
            }
            if partition.is_unelectable() {
                left.unelectable += count;
                unelectable_topics.insert(topic.name.clone());
            } else {
                let is_in_sync = |id: &&i32| brokers.contains(id) && partition.isr.contains(id);
                left.behind += count - partition.replicas.iter().filter(is_in_sync).count();
            }
            let is_active_elsewhere = |id: &i32| !brokers.contains(id) && image.is_active(*id);
            if !partition.isr.iter().any(is_active_elsewhere) {
                left.sole += 1;
                sole_topics.insert(topic.name.clone());
            }
        }
    }
    left.topics = topics.into_iter().collect();
    left.sole_topics = sole_topics.into_iter().collect();
    left.unelectable_topics = unelectable_topics.into_iter().collect();
    left
}

/// Plans the next moves off `leaving`, with at most `max_moving` in progress cluster-wide.
pub fn evacuate(
    image: &MetadataImage,
    survey: &Survey,
    leaving: &[i32],
    max_moving: usize,
) -> Plan {
    let mut loads = Loads::of(image, survey, leaving);
    let mut plan = Plan::default();
    let mut budget = max_moving.saturating_sub(under_way(image));
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            let target = partition.target_replicas();
            if !target.iter().any(|id| leaving.contains(id)) {
                continue;
            }
            let weight = Weight::of(survey, topic, index);
            let replicas = match replace_leaving(&mut loads, partition, &target, leaving, &weight) {
                Ok(replicas) => replicas,
                Err(why) => {
                    let why = format!("partition {index} cannot move: {why}");
                    plan.blocked.push(Blocked { topic: topic.name.clone(), why });
                    continue;
                }
            };
            // Override a move in progress to another departing broker. Other partitions wait.
            if budget == 0 && is_stable(partition) {
                continue;
            }
            budget = budget.saturating_sub(usize::from(is_stable(partition)));
            plan.add((&topic.name, index), partition, replicas, weight.bytes);
        }
    }
    plan
}

/// Returns the replicas with departing brokers replaced, or the reason that is impossible.
fn replace_leaving(
    loads: &mut Loads,
    partition: &PartitionImage,
    target: &[i32],
    leaving: &[i32],
    weight: &Weight,
) -> Result<Vec<i32>, MoveError> {
    loads.remove(target, weight);
    let mut replicas = target.to_vec();
    for position in 0..replicas.len() {
        if !leaving.contains(&replicas[position]) {
            continue;
        }
        let others: Vec<i32> =
            replicas.iter().copied().filter(|id| !leaving.contains(id)).collect();
        let current = (&*partition.replicas, weight.bytes);
        let Some(destination) = loads.best_destination(&others, position == 0, current) else {
            loads.add(target, weight);
            let replicas = target.len();
            let brokers = loads.brokers.len();
            return Err(loads
                .no_space(&others)
                .unwrap_or(MoveError::TooFewBrokersLeft { replicas, brokers }));
        };
        replicas[position] = destination;
    }
    loads.place(&replicas, &partition.replicas, weight);
    Ok(replicas)
}
