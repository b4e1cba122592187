//! Withdrawal of a replica whose log is lost or cannot be opened. It proposes the current ISR
//! without itself.

use super::Controller;
use super::alter_partition::IsrChange;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use crate::image::{MetadataImage, PartitionImage};
use crate::record::MetadataRecord;

/// Returns whether the proposal is a withdrawal. Its partition epoch prevents a delayed proposal
/// from affecting a replica that has since recovered.
pub(super) fn is_requested(before: &PartitionImage, broker: i32, isr: &[i32]) -> bool {
    let others = before.isr.iter().filter(|id| **id != broker);
    before.replicas.contains(&broker) && !isr.contains(&broker) && others.eq(isr)
}

/// Removes the replica from the ISR and ELR. If none is left, the partition stays leaderless until
/// an unclean election, which loses less than an empty leader would.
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
    let is_starting = |id: i32| id != broker && controller.is_starting(id);
    edit.wait_for_starting(is_starting)
        .lost_disk(broker)
        .build()
        .map(MetadataRecord::PartitionChange)
}
