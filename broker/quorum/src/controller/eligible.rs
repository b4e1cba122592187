//! Eligible leader replicas (KIP-966) rest on the minimum of in-sync replicas: they are those that left when no more was committed.
//! When the minimum changes, who is eligible changes in the same frame, before a leader can commit by the new one.

use super::election::Election;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::{Controller, Draft};
use crate::image::{MetadataImage, PartitionImage, TopicImage};
use crate::record::MetadataRecord;

/// Partitions that are changed in one frame when a leadership of the quorum begins.
const MAX_AT_ONCE: usize = 10_000;

/// The configs have changed since `before`.
pub(super) fn after_configs(controller: &Controller, before: &MetadataImage, draft: &mut Draft) {
    let minimum = |image: &MetadataImage, topic: &TopicImage| {
        TopicRules::of(controller, image, topic).min_insync_replicas
    };
    let changed = |topic: &TopicImage| {
        let known = before.topic_by_id(&topic.id);
        known.is_some_and(|known| minimum(before, known) != minimum(&draft.image, topic))
    };
    #[cfg(any(test, feature = "planted"))]
    if controller.has(super::Planted::EligibleByOldMinimum) {
        let records = who_left_before(controller, &draft.image, changed);
        return draft.add(records);
    }
    let records = reviewed(controller, &draft.image, changed);
    draft.add(records);
}

/// The mistake of taking for eligible whoever is not in sync while there are fewer than the new minimum: they may have left when the
/// old one let the leader commit without them.
#[cfg(any(test, feature = "planted"))]
fn who_left_before(
    controller: &Controller,
    image: &MetadataImage,
    of: impl Fn(&TopicImage) -> bool,
) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for topic in image.topics().iter().filter(|topic| of(topic)) {
        let configured = TopicRules::of(controller, image, topic).min_insync_replicas;
        for (index, partition) in topic.iter() {
            let below = partition.isr.len() < partition.effective_min_isr(configured);
            let outside =
                partition.replicas.iter().filter(|id| below && !partition.isr.contains(id));
            let elr = Some(outside.copied().collect());
            let change = crate::record::PartitionChange::of(topic.id, index);
            records.push(MetadataRecord::PartitionChange(crate::record::PartitionChange {
                elr,
                ..change
            }));
        }
    }
    records
}

/// A leadership of the quorum begins. The one before may have gone by another minimum: it comes from the node's own file where the
/// metadata has none. Changes some partitions at a time, so that they fit into one frame; returns whether none is left.
pub(super) fn at_begin_of_term(controller: &Controller, draft: &mut Draft) -> bool {
    let mut records = reviewed(controller, &draft.image, |_| true);
    let is_done = records.is_empty();
    records.truncate(MAX_AT_ONCE);
    draft.add(records);
    is_done
}

/// Who is eligible by the present minimum, where that is not who was. Nobody becomes eligible by this.
fn reviewed(
    controller: &Controller,
    image: &MetadataImage,
    of: impl Fn(&TopicImage) -> bool,
) -> Vec<MetadataRecord> {
    let has_eligible = |partition: &PartitionImage| !partition.elr.is_empty();
    let mut records = Vec::new();
    for topic in image.topics().iter() {
        if !topic.partitions.iter().any(has_eligible) || !of(topic) {
            continue;
        }
        let rules = TopicRules::of(controller, image, topic);
        for (index, partition) in topic.iter().filter(|(_, partition)| has_eligible(partition)) {
            let edit = PartitionEdit::new(image, rules, topic.id, index, partition);
            // Who is eligible changes; that is no reason to elect a leader that may lack records.
            let edit = edit.election(Election::Online);
            records.extend(edit.build().map(MetadataRecord::PartitionChange));
        }
    }
    records
}
