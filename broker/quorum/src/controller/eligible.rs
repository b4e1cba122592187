//! Eligible leader replicas (KIP-966) are those that left the ISR while it was too small to commit.
//! When the minimum ISR changes, the ELR is updated in the same frame, before a leader can commit
//! under the new minimum.

use super::election::Election;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::{Controller, Draft};
use crate::image::{MetadataImage, PartitionImage, TopicImage};
use crate::record::MetadataRecord;

/// Maximum partitions changed per frame at the start of a controller term.
const MAX_CHANGES_PER_FRAME: usize = 10_000;

/// Updates the ELR for config changes since `before`.
pub(super) fn update_for_config_changes(
    controller: &Controller,
    before: &MetadataImage,
    draft: &mut Draft,
) {
    let minimum = |image: &MetadataImage, topic: &TopicImage| {
        TopicRules::of(controller, image, topic).min_insync_replicas
    };
    let has_min_isr_changed = |topic: &TopicImage| {
        let previous = before.topic_by_id(&topic.id);
        previous.is_some_and(|previous| minimum(before, previous) != minimum(&draft.image, topic))
    };
    let records = recompute_elr(controller, &draft.image, has_min_isr_changed);
    draft.add(records);
}

/// Reviews the ELR at the start of a term, because the previous controller's static config may have
/// had another minimum. Handles one frame's worth of partitions and returns whether it is done.
pub(super) fn review_at_term_start(controller: &Controller, draft: &mut Draft) -> bool {
    let mut records = recompute_elr(controller, &draft.image, |_| true);
    let is_done = records.is_empty();
    records.truncate(MAX_CHANGES_PER_FRAME);
    draft.add(records);
    is_done
}

/// Recomputes the ELR under the current minimum. Never adds replicas.
fn recompute_elr(
    controller: &Controller,
    image: &MetadataImage,
    is_selected: impl Fn(&TopicImage) -> bool,
) -> Vec<MetadataRecord> {
    let has_eligible = |partition: &PartitionImage| !partition.elr.is_empty();
    let mut records = Vec::new();
    for topic in image.topics().iter() {
        if !topic.partitions.iter().any(has_eligible) || !is_selected(topic) {
            continue;
        }
        let rules = TopicRules::of(controller, image, topic);
        for (index, partition) in topic.iter().filter(|(_, partition)| has_eligible(partition)) {
            let edit = PartitionEdit::new(image, rules, topic.id, index, partition);
            // An ELR change must not trigger an unclean election.
            let edit = edit.election(Election::Online);
            records.extend(edit.build().map(MetadataRecord::PartitionChange));
        }
    }
    records
}
