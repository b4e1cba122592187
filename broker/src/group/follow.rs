//! Follows the cluster's metadata: which partitions are led here, which topics there are.

use std::sync::Arc;

use protocol::{Str, Uuid};
use quorum::MetadataImage;

use super::coordinator::Inner;

impl Inner {
    pub(super) async fn follow_forever(self: Arc<Self>) {
        loop {
            let published = self.image.published();
            self.follow(&self.image());
            published.await;
        }
    }

    /// Takes over partitions that this broker leads now, gives up others, informs groups of other topics and configs, forgets offsets of
    /// deleted topics. Does not block on the disk.
    pub(super) fn follow(self: &Arc<Self>, image: &Arc<MetadataImage>) {
        let mut last = self.last_image.lock();
        if last.offset() >= image.offset() {
            return;
        }
        let changes = image.topics().changes_since(last.topics());
        let must_inform = self.known.follow(image, &changes, &self.configs);
        if let Some(followed) = self.slots.follow(image) {
            for slot in followed.begun {
                self.spawn(Arc::clone(self).load(slot));
            }
        }
        if must_inform {
            // Before anybody else goes on: whoever has created a topic finds it known.
            self.on_every_slot(|inner, _, coordinator| inner.known.inform(coordinator));
        }
        let deleted: Vec<(Str, Uuid)> = changes
            .into_iter()
            .filter_map(|(old, _)| old.filter(|old| image.topic_by_id(&old.id).is_none()))
            .map(|old| (old.name.clone(), old.id))
            .collect();
        *last = Arc::clone(image);
        drop(last);
        if !deleted.is_empty() {
            self.on_every_slot(|inner, slot, coordinator| {
                let tombstones = coordinator.of_deleted(&deleted);
                inner.forget(slot, coordinator, tombstones);
            });
        }
    }
}
