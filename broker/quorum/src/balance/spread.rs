//! Balances load across brokers.
//!
//! The goals, in priority order, are replica count, disk usage and write throughput
//! ([`even`](super::even)), then preferred leader count and outbound traffic
//! ([`leaders`](super::leaders)), which need no copying. Each step improves a goal without harming
//! an earlier one, so planning terminates. Replanning yields an empty plan unless the move or swap
//! limit was reached.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::even::{Resource, even_out};
use super::leaders::balance_leaders;
use super::load::under_way;
use super::placement::Placement;
use super::{Plan, Survey};
use crate::image::MetadataImage;

/// Plans the next balancing moves, with at most `max_moving` in progress cluster-wide. Balances
/// preferred leaders once nothing is left to copy.
pub fn spread(image: &MetadataImage, survey: &Survey, max_moving: usize) -> Plan {
    let mut placement = Placement::of(image, survey, max_moving);
    let is_stable = under_way(image) == 0;
    loop {
        let mut steps = even_counts(&mut placement);
        steps += even_out(&mut placement, Resource::Disk, None);
        steps += even_out(&mut placement, Resource::BytesIn, Some(Resource::Disk));
        // Later goals wait until no replicas are moving.
        if steps == 0 && is_stable && placement.can_swap() {
            steps += balance_leaders(&mut placement);
        }
        if steps == 0 {
            return placement.plan(image);
        }
    }
}

/// Moves replicas until counts differ by at most one. Returns the step count.
fn even_counts(placement: &mut Placement) -> usize {
    let mut steps = 0;
    loop {
        // A stuck broker may become a valid destination after other moves.
        let mut stuck = BTreeSet::new();
        let before = steps;
        while placement.budget > 0
            && let Some(to) = least_loaded(placement, &stuck)
        {
            if step(placement, to) {
                steps += 1;
            } else {
                stuck.insert(to);
            }
        }
        if steps == before {
            return steps;
        }
    }
}

/// Returns the destination with the fewest replicas.
fn least_loaded(placement: &Placement, stuck: &BTreeSet<i32>) -> Option<i32> {
    let max_count = placement.loads.brokers.values().map(|load| load.replicas).max()?;
    let candidates = placement.loads.brokers.iter().filter(|(id, _)| !stuck.contains(id));
    let (id, load) = candidates.min_by_key(|(id, load)| (load.replicas, **id))?;
    (max_count > load.replicas + 1).then_some(*id)
}

/// Moves one replica to `to` from the most loaded broker possible.
fn step(placement: &mut Placement, to: i32) -> bool {
    let replica_count = |id: i32| placement.loads.brokers.get(&id).map_or(0, |load| load.replicas);
    let threshold = replica_count(to) + 1;
    let mut sources: Vec<i32> = placement
        .loads
        .brokers
        .keys()
        .copied()
        .filter(|id| replica_count(*id) > threshold)
        .collect();
    sources.sort_by_key(|id| (Reverse(replica_count(*id)), *id));
    let mut rejected = None;
    for from in sources {
        let movable = || {
            (0..)
                .zip(&placement.candidates)
                .filter(|(_, candidate)| placement.may_move(candidate, from, to))
        };
        if let Some((index, _)) =
            movable().find(|(_, candidate)| placement.has_space(candidate, to))
        {
            placement.replace(index, from, to);
            return true;
        }
        rejected =
            rejected.or_else(|| movable().next().map(|(_, candidate)| candidate.topic.clone()));
    }
    if let Some(topic) = rejected {
        placement.reject(topic, to);
    }
    false
}

#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;
