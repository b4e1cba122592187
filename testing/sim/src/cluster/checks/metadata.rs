//! Checks committed metadata: it has one history, and only complete replicas are eligible to lead.

use std::sync::Arc;

use quorum::MetadataImage;
use quorum::image::PartitionImage;
use quorum::node::QuorumNode;

use super::{Checker, tiers};
use crate::cluster::world::{Phase, World};
use crate::cluster::{DATA_TOPIC, Key, Scenario, trace};

pub(super) fn check(world: &World, node: &QuorumNode, image: &Arc<MetadataImage>) {
    let previous = world.image();
    let checker = &mut *world.checker.borrow_mut();
    let mut result = checker.metadata.record_image(image);
    if let Some((leader, epoch)) = node.leader() {
        result = result.and(checker.metadata.leads(leader, epoch));
    }
    result.unwrap_or_else(|violation| panic!("{violation}"));
    if image.offset() <= previous.offset() {
        return;
    }
    checker.voters = node.committed_voters().cloned().or(checker.voters.take());
    for topic in image.topics().iter() {
        let may_be_unclean = world.plan.unclean && &*topic.name == DATA_TOPIC;
        // Until a restore ends, its replicas are eligible, but lead only once they have all records.
        let [was_restoring, is_restoring] = [&previous, image].map(|it| it.is_restoring(&topic.id));
        if is_restoring && !was_restoring {
            tiers::begin_restore(world, checker, image, topic);
        }
        for (index, partition) in topic.iter() {
            let (key, name) = ((topic.id, index), format_args!("{}-{index}", topic.name));
            let before = previous.topic_by_id(&topic.id).and_then(|old| old.partition(index));
            if before == Some(partition) && is_restoring == was_restoring {
                continue;
            }
            trace!("{name} is {partition:?}");
            if !may_be_unclean && !is_restoring {
                checker.check_candidates(key, partition, &name);
            }
            let Some(before) = before else { continue };
            let has_shrunk = partition.isr.len() < before.isr.len();
            assert!(!has_shrunk || world.phase.get() != Phase::Calm, "the ISR of {name} shrinks");
            let Some((leader, epoch)) = elected_leader(before, partition) else { continue };
            if may_be_unclean && !candidates(before).any(|id| id as i32 == leader) {
                world.count("unclean elections");
                checker.history(key).unclean_elections.push(epoch);
                let is_empty = |id: &i32| before.emptied_replicas.contains(id);
                let is_automatic = world.plan.scenario == Scenario::AnyLeader && !world.is_healed();
                assert!(
                    !is_automatic || !is_empty(&leader) || before.replicas.iter().all(is_empty),
                    "{leader} is elected for {name} with an empty log, although others have one"
                );
            }
        }
    }
}

/// Returns the leader that was elected between two images, and its epoch.
fn elected_leader(before: &PartitionImage, after: &PartitionImage) -> Option<(i32, i32)> {
    if after.leader >= 0 {
        return (after.leader != before.leader).then_some((after.leader, after.leader_epoch));
    }
    // One image can contain both an election and the fencing of that leader.
    let [fenced] = *after.elr else { return None };
    let epoch = after.leader_epoch - 1;
    (epoch > before.leader_epoch).then_some((fenced, epoch))
}

/// Returns the machines that are eligible for a clean election.
pub(super) fn candidates(partition: &PartitionImage) -> impl Iterator<Item = usize> {
    partition.isr.iter().chain(&*partition.elr).map(|id| *id as usize)
}

impl Checker {
    /// Checks that every eligible leader has all committed records, so that a violation is found
    /// without an election.
    pub(super) fn check_candidates(
        &self,
        key: Key,
        partition: &PartitionImage,
        name: &dyn std::fmt::Display,
    ) {
        let committed = self.committed_end(key);
        for id in candidates(partition) {
            let end = self.log_end(id, key).unwrap_or(committed);
            assert!(end >= committed, "{id} may lead {name} with {end} of {committed} records");
        }
    }
}
