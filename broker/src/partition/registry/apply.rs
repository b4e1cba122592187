//! Makes the partitions what a metadata image says.

use std::sync::Arc;

use quorum::MetadataImage;
use quorum::image::{TopicChange, TopicImage};
use storage::Folder;

use super::Partitions;
use super::view::{PartitionsView, Slot};

impl Partitions {
    pub(super) fn apply_over(&self, applied: &mut Arc<MetadataImage>, image: &Arc<MetadataImage>) {
        let old = self.view();
        self.throttles.configure(&self.configs, image, self.clock.monotonic_ms());
        let limit = "replica.alter.log.dirs.io.max.bytes.per.second";
        self.moves.limit(self.configs.broker_long(image, limit));
        let changes = image.topics().changes_since(applied.topics());
        // First of all: a topic that was deleted and made anew since the last image opens its logs in the same places.
        self.remove_what_leaves(&old, &changes, image);
        let mut next = PartitionsView::clone(&old);
        for change in &changes {
            if let (Some(deleted), None) = change {
                next.remove(&deleted.id);
            }
        }
        let topics = if self.broker_configs_differ(applied, image) {
            image.topics().iter().collect()
        } else {
            changed_or_unopened(&old, &changes, image)
        };
        let work: Vec<_> = topics.into_iter().map(|topic| (topic, old.by_id(&topic.id))).collect();
        self.give_places(&work);
        for hosted in self.host_all(image, &work) {
            next.insert(Arc::new(hosted));
        }
        *applied = Arc::clone(image);
        self.publish(next);
        self.begin_left_moves();
    }

    /// Lets requests see other partitions from now on.
    pub(super) fn publish(&self, next: PartitionsView) {
        let (online, offline) = next.counts();
        self.metrics.partitions.set(online as i64);
        self.metrics.offline_partitions.set(offline as i64);
        *self.view.write() = Arc::new(next);
        self.notify_of_change();
        if offline > 0 {
            // Others may have to take over.
            self.isr_wanted.notify_one();
        }
    }

    fn broker_configs_differ(&self, old: &MetadataImage, new: &MetadataImage) -> bool {
        use quorum::record::ConfigResource::Broker;
        [Broker(None), Broker(Some(self.node_id))].iter().any(|r| old.configs(r) != new.configs(r))
    }

    /// Ends and removes replicas that are not this node's any more: topics that were deleted, and replicas that other nodes have. The
    /// view still has them, and they answer that they do not lead.
    fn remove_what_leaves(
        &self,
        old: &PartitionsView,
        changes: &[TopicChange<'_>],
        image: &MetadataImage,
    ) {
        let mut leaving = Vec::new();
        for topic in changes.iter().filter_map(|&(before, _)| old.by_id(&before?.id)) {
            for (index, slot) in (0..).zip(&topic.slots) {
                if image.hosts(self.node_id, &topic.id, index) {
                    continue;
                }
                match slot {
                    Slot::Online(partition) => partition.remove(),
                    Slot::Offline | Slot::NoRoom | Slot::Lost => {}
                    Slot::Elsewhere => continue,
                }
                let topic_id = Some(topic.id.to_string());
                let folder = Folder { topic: topic.name.to_string(), partition: index, topic_id };
                leaving.push(((topic.id, index), folder));
            }
        }
        self.remove_logs(&leaving);
    }
}

/// The topics of `image` that are new or have changed, and those that have logs to open yet; sorted by name.
fn changed_or_unopened<'a>(
    old: &PartitionsView,
    changes: &[TopicChange<'a>],
    image: &'a MetadataImage,
) -> Vec<&'a Arc<TopicImage>> {
    let unopened = old.unopened().filter_map(|topic| image.topic_by_id(&topic.id));
    let mut topics: Vec<_> = changes.iter().filter_map(|(_, now)| *now).chain(unopened).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    topics.dedup_by_key(|topic| topic.id);
    topics
}
