//! A replica withdraws: its broker cannot open the log, or the log is gone. It proposes the ISR as it is, without itself.

use super::Controller;
use super::alter_partition::IsrChange;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use crate::image::{MetadataImage, PartitionImage};
use crate::record::MetadataRecord;

/// Whether `broker`, a replica, proposes `isr` to say that. The partition's epoch in the proposal keeps one that comes late from
/// being taken for a word on what the replica holds by then.
pub(super) fn is_meant(before: &PartitionImage, broker: i32, isr: &[i32]) -> bool {
    let others = before.isr.iter().filter(|id| **id != broker);
    before.replicas.contains(&broker) && !isr.contains(&broker) && others.eq(isr)
}

/// The replica is neither in sync nor eligible to lead any more. Where nobody else is, the partition has no leader until somebody asks
/// for an unclean election, which loses less than an empty log that leads.
pub(super) fn decide(
    controller: &Controller,
    image: &MetadataImage,
    broker: i32,
    change: &IsrChange,
) -> Option<MetadataRecord> {
    let topic = image.topic_by_id(&change.topic_id)?;
    let partition = topic.partition(change.partition)?;
    let rules = TopicRules::of(controller, image, topic);
    let edit = PartitionEdit::new(image, rules, topic.id, change.partition, partition);
    let starts = |id: i32| id != broker && controller.is_starting(id);
    edit.waiting_for(starts).lost_disk(broker).build().map(MetadataRecord::PartitionChange)
}
