//! Checks committed metadata: it has one history, and only complete replicas are eligible to lead.

use std::slice;
use std::sync::Arc;

use quorum::MetadataImage;
use quorum::image::PartitionImage;
use quorum::log::{Frame, MetadataLog};
use quorum::node::QuorumNode;

use super::{Checker, standby, tiers};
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
    if world.peer.get().is_some() {
        standby::check_image(checker, &previous, image);
    }
    for topic in image.topics().iter() {
        let may_be_unclean = world.plan.unclean && &*topic.name == DATA_TOPIC;
        // Until a restore ends, its replicas are eligible, but lead only once they have all records.
        let [was_restoring, is_restoring] = [&previous, image].map(|it| it.is_restoring(&topic.id));
        if is_restoring && !was_restoring {
            tiers::begin_restore(world, checker, image, topic);
        }
        for (index, partition) in topic.iter() {
            let key = (topic.id, index);
            let name = format_args!("{}-{index}", topic.name);
            let before = previous.topic_by_id(&topic.id).and_then(|old| old.partition(index));
            if before == Some(partition) && is_restoring == was_restoring {
                continue;
            }
            trace!("{name} is {partition:?}");
            if !may_be_unclean && !is_restoring {
                checker.check_candidates(key, partition, &name);
            }
            let Some(before) = before else { continue };
            let has_several_changes = partition.partition_epoch > before.partition_epoch + 1;
            if may_be_unclean && has_several_changes && partition.leader_epoch > before.leader_epoch
            {
                world.count("batched elections");
            }
            let has_shrunk = partition.isr.len() < before.isr.len();
            assert!(!has_shrunk || world.phase.get() != Phase::Calm, "the ISR of {name} shrinks");
        }
    }
    if world.plan.unclean {
        replay(node.log(), &previous, image, |before, after| {
            check_unclean_elections(world, checker, before, after);
        });
    }
}

/// Calls `check` with the images before and after each record from `first` to `last`.
///
/// A node publishes the records that commit together as one image. Comparing only those would
/// mistake a replica that joins the ISR and is then elected for an unclean leader.
///
/// If a node restarted from a snapshot that it had not published, its log may lack the records.
/// `check` then receives `first` and `last`.
fn replay(
    log: &MetadataLog,
    first: &MetadataImage,
    last: &MetadataImage,
    mut check: impl FnMut(&MetadataImage, &MetadataImage),
) {
    let frames = log.frames(first.offset(), usize::MAX).expect("the metadata log is readable");
    if frames.is_empty() {
        return check(first, last);
    }
    let committed = frames.iter().take_while(|frame| frame.end_offset() <= last.offset());
    let mut before = first.clone();
    for record in committed.flat_map(Frame::records) {
        trace!("metadata record {} is {record:?}", before.offset());
        let after = before.with(slice::from_ref(record)).expect("a committed record is valid");
        check(&before, &after);
        before = after;
    }
}

/// Records the unclean elections between two images. An automatic one must prefer a replica with
/// a log.
fn check_unclean_elections(
    world: &World,
    checker: &mut Checker,
    before: &MetadataImage,
    after: &MetadataImage,
) {
    let Some(topic) = after.topic(DATA_TOPIC) else { return };
    let is_automatic = world.plan.scenario == Scenario::AnyLeader;
    for (index, new) in topic.iter() {
        let old = before.topic_by_id(&topic.id).and_then(|old| old.partition(index));
        let Some(old) = old else { continue };
        let Some((leader, epoch)) = elected_leader(old, new) else { continue };
        // A manual unclean election needs a partition without a leader. A leader that hands over
        // can add its successor to the ISR in the same record.
        let is_handover =
            !is_automatic && old.leader >= 0 && new.partition_epoch == old.partition_epoch + 1;
        if is_handover || candidates(old).any(|id| id as i32 == leader) {
            continue;
        }
        world.count("unclean elections");
        checker.history((topic.id, index)).unclean_elections.push(epoch);
        if world.plan.compares_all_logs {
            check_most_recent_log_leads(world, checker, before, (topic.id, index), leader);
        }
        // A replica counts as emptied until it is in sync, even if it has more than the others by then.
        let is_empty = |id: &i32| old.emptied_replicas.contains(id);
        let state = |id: i32| checker.replicas.get(&(id as usize, (topic.id, index)));
        let mut originals =
            old.replicas.iter().filter(|id| !is_empty(id)).filter_map(|id| state(*id));
        let surpasses_original =
            state(leader).is_some_and(|elected| originals.any(|it| elected.is_ahead_of(it)));
        assert!(
            !is_automatic
                || world.is_healed()
                || !is_empty(&leader)
                || surpasses_original
                || old.replicas.iter().all(is_empty),
            "{leader} is elected for {DATA_TOPIC}-{index} with an empty log, although others have one"
        );
    }
}

/// Checks that no running replica has a more recent log than the leader of an unclean election.
fn check_most_recent_log_leads(
    world: &World,
    checker: &Checker,
    image: &MetadataImage,
    key: Key,
    leader: i32,
) {
    let running = |id: i32| {
        let state = checker.replicas.get(&(id as usize, key))?;
        let is_running = world.machines[id as usize].process.get() == Some(state.process);
        (is_running && image.is_active(id)).then_some(state)
    };
    let Some(elected) = running(leader) else { return };
    let partition = image.topic_by_id(&key.0).and_then(|topic| topic.partition(key.1));
    for id in partition.iter().flat_map(|partition| partition.replicas.iter()) {
        let Some(other) = running(*id) else { continue };
        assert!(
            !other.is_ahead_of(elected),
            "{leader} is elected with {elected:?}, but {id} has {other:?}"
        );
    }
}

/// Returns the leader that was elected between two images, and its epoch.
fn elected_leader(before: &PartitionImage, after: &PartitionImage) -> Option<(i32, i32)> {
    if after.leader >= 0 {
        return (after.leader != before.leader).then_some((after.leader, after.leader_epoch));
    }
    // A snapshot can contain both an election and the fencing of that leader.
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
        for id in candidates(partition).filter(|id| !self.unverified.contains(&(*id, key))) {
            let end = self.log_end(id, key).unwrap_or(committed);
            assert!(end >= committed, "{id} may lead {name} with {end} of {committed} records");
        }
    }
}
