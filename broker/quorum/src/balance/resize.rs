//! Changes a topic's replication factor.

use std::cmp::Reverse;

use super::error::MoveError;
use super::load::{Loads, Weight, is_stable, size, under_way};
use super::{Blocked, Plan, Sizes, Survey};
use crate::image::{MetadataImage, PartitionImage};

/// The work left to reach a replication factor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Misfits {
    /// Partitions that have not yet reached the replication factor.
    pub partitions: usize,
    /// How many of those are being moved.
    pub moving: usize,
    /// Upper bound on the bytes left to copy. Moves in progress count in full.
    pub bytes: u64,
}

/// Returns the work left to bring `topic` to `factor`, or `None` for an unknown topic.
pub fn misfits(
    image: &MetadataImage,
    sizes: &Sizes,
    topic: &str,
    factor: usize,
) -> Option<Misfits> {
    let topic = image.topic(topic)?;
    let mut found = Misfits::default();
    for (index, partition) in topic.iter() {
        let is_moving = !is_stable(partition);
        let target = partition.target_replicas().len();
        if !is_moving && target == factor {
            continue;
        }
        found.partitions += 1;
        found.moving += usize::from(is_moving);
        let missing = partition.adding_replicas.len() + factor.saturating_sub(target);
        found.bytes += size(sizes, topic, index) * missing as u64;
    }
    Some(found)
}

/// Plans the next moves towards replication factor `factor`, with at most `max_moving` in progress
/// cluster-wide. Returns `None` for an unknown topic. Moves towards another factor are overridden.
/// New replicas prefer unused racks, then brokers with few replicas. Preferred leaders are kept.
pub fn resize(
    image: &MetadataImage,
    survey: &Survey,
    topic: &str,
    factor: usize,
    max_moving: usize,
) -> Option<Plan> {
    let topic = image.topic(topic)?;
    let mut loads = Loads::of(image, survey, &[]);
    let mut plan = Plan::default();
    let mut budget = max_moving.saturating_sub(under_way(image));
    for (index, partition) in topic.iter() {
        let target = partition.target_replicas();
        if target.len() == factor || (budget == 0 && is_stable(partition)) {
            continue;
        }
        let weight = Weight::of(survey, topic, index);
        let replicas = match resized(&mut loads, partition, target, factor, &weight) {
            Ok(replicas) => replicas,
            Err(error) => {
                let why = error.to_string();
                plan.blocked.push(Blocked { topic: topic.name.clone(), why });
                return Some(plan);
            }
        };
        budget = budget.saturating_sub(usize::from(is_stable(partition)));
        plan.add((&topic.name, index), partition, replicas, weight.bytes);
    }
    Some(plan)
}

/// Returns the resized replica list, or the reason it cannot grow.
fn resized(
    loads: &mut Loads,
    partition: &PartitionImage,
    target: Vec<i32>,
    factor: usize,
    weight: &Weight,
) -> Result<Vec<i32>, MoveError> {
    let mut replicas = target.clone();
    loads.remove(&target, weight);
    let current = (&*partition.replicas, weight.bytes);
    while replicas.len() < factor {
        let Some(destination) = loads.best_destination(&replicas, replicas.is_empty(), current)
        else {
            loads.add(&target, weight);
            let brokers = loads.brokers.len();
            return Err(loads
                .no_space(&replicas)
                .unwrap_or(MoveError::FactorTooHigh { factor, brokers }));
        };
        replicas.push(destination);
    }
    while replicas.len() > factor.max(1) {
        let Some(position) = replica_to_remove(loads, partition, &replicas) else { break };
        replicas.remove(position);
    }
    loads.place(&replicas, &partition.replicas, weight);
    Ok(replicas)
}

/// Returns the index of the replica to remove: an offline or lagging one, then one that shares a
/// rack, then one on a loaded broker. Keeps the preferred leader if possible.
fn replica_to_remove(loads: &Loads, partition: &PartitionImage, replicas: &[i32]) -> Option<usize> {
    let rack = |id: i32| loads.rack(id);
    let rank = |&(position, id): &(usize, &i32)| {
        let load = loads.brokers.get(id);
        let shares_rack = replicas.iter().any(|other| other != id && rack(*other) == rack(*id));
        (
            load.is_none(),
            !partition.isr.contains(id),
            Reverse(position == 0),
            shares_rack,
            load.map_or(0, |load| load.replicas),
            load.map_or(0, |load| load.bytes),
            position,
        )
    };
    replicas.iter().enumerate().max_by_key(rank).map(|(position, _)| position)
}

#[cfg(test)]
mod tests;
