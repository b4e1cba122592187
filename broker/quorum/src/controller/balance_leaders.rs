//! Periodic elections for preferred leaders and leaderless partitions.

use std::collections::{BTreeMap, BTreeSet};

use super::elect_leaders::elect;
use super::election::Election;
use super::rules::TopicRules;
use super::{Command, Controller, Decision, Draft, Entropy};
use crate::image::MetadataImage;

/// Maximum preferred elections per [`BalanceLeaders`] round, to limit client disruption.
pub const MAX_ELECTIONS_PER_ROUND: usize = 1_000;

/// Maximum elections for leaderless partitions per round, to bound the frame size.
const MAX_MISSING_PER_ROUND: usize = 10_000;

/// A partition of a topic, and how its leader is elected.
type PendingElection = ((String, i32), Election);

/// Elects in-sync preferred replicas (`auto.leader.rebalance.enable`) and runs unclean elections
/// for leaderless partitions that allow them (`unclean.leader.election.enable`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BalanceLeaders;

impl Command for BalanceLeaders {
    /// How many leaderships move.
    type Answer = usize;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let preferred = imbalanced(&controller.image).into_values().flatten();
        let preferred = preferred.map(|partition| (partition, Election::Preferred));
        let desired = leaderless(controller).into_iter().chain(preferred);
        elect_some(controller, desired)
    }
}

/// Runs only the unclean elections of [`BalanceLeaders`] (`unclean.leader.election.enable`), for
/// use when leader balancing is disabled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElectMissingLeaders;

impl Command for ElectMissingLeaders {
    /// How many partitions get a leader.
    type Answer = usize;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let desired = leaderless(controller);
        elect_some(controller, desired)
    }
}

fn elect_some(
    controller: &Controller,
    desired: impl IntoIterator<Item = PendingElection>,
) -> Decision<usize> {
    let mut draft = Draft::of(controller);
    for ((topic, partition), election) in desired {
        let limit = match election {
            Election::Preferred => MAX_ELECTIONS_PER_ROUND,
            _ => MAX_MISSING_PER_ROUND,
        };
        if draft.records.len() >= limit {
            break;
        }
        if let Ok(record) = elect(controller, &controller.image, &topic, partition, election) {
            draft.add(vec![record]);
        }
    }
    let moved = draft.records.len();
    draft.decision(false, moved)
}

/// Returns leaderless partitions that allow unclean election. Waits one round for an eligible
/// replica that is starting.
fn leaderless(controller: &mut Controller) -> Vec<PendingElection> {
    let ids = controller.image.brokers().map(|broker| broker.id);
    let starting: BTreeSet<i32> = ids.filter(|id| controller.is_starting(*id)).collect();
    let previously_starting = std::mem::replace(&mut controller.starting, starting);
    let should_wait_for =
        |id: &i32| controller.starting.contains(id) && !previously_starting.contains(id);
    let image = &controller.image;
    let mut partitions = Vec::new();
    for topic in image.topics().iter() {
        if TopicRules::of(controller, image, topic).unclean_election {
            let leaderless = topic.iter().filter(|(_, partition)| {
                partition.leader < 0 && !partition.elr.iter().any(should_wait_for)
            });
            partitions.extend(
                leaderless.map(|(index, _)| ((topic.name.to_string(), index), Election::Unclean)),
            );
        }
    }
    partitions
}

/// Returns, by broker, the partitions that could move to their preferred leader.
fn imbalanced(image: &MetadataImage) -> BTreeMap<i32, Vec<(String, i32)>> {
    let mut by_preferred_leader: BTreeMap<i32, Vec<(String, i32)>> = BTreeMap::new();
    for topic in image.topics().iter() {
        for (index, partition) in topic.iter() {
            let Some(first) = partition.replicas.first().copied() else { continue };
            let is_electable = partition.isr.contains(&first) && image.is_active(first);
            if partition.leader != first && is_electable {
                by_preferred_leader.entry(first).or_default().push((topic.name.to_string(), index));
            }
        }
    }
    by_preferred_leader
}
