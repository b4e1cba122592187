//! [`ImageCell`]: this node's published metadata.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::RwLock;
use quorum::MetadataImage;
use tokio::sync::Notify;
use tokio::sync::futures::Notified;

/// The newest published image.
#[derive(Debug, Default)]
pub(crate) struct ImageCell {
    image: RwLock<Arc<MetadataImage>>,
    /// Whether the image has been applied to the local partitions.
    applied: AtomicBool,
    /// Whether any user or client quota exists. Every request reads this without locking.
    has_client_quotas: AtomicBool,
    published: Notify,
}

impl ImageCell {
    pub(crate) fn load(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.image.read())
    }

    pub(crate) fn has_client_quotas(&self) -> bool {
        self.has_client_quotas.load(Ordering::Relaxed)
    }

    /// Publishes an image. `applied` is whether it has been applied to the local partitions.
    pub(crate) fn publish(&self, image: Arc<MetadataImage>, applied: bool) {
        let has_client_quotas = image.quotas().all().has_any_for_clients();
        self.has_client_quotas.store(has_client_quotas, Ordering::Relaxed);
        *self.image.write() = image;
        self.applied.store(applied, Ordering::Release);
        self.published.notify_waiters();
    }

    /// Completes when the next image is published.
    pub(crate) fn published(&self) -> Notified<'_> {
        self.published.notified()
    }

    pub(crate) async fn wait_for(&self, predicate: impl Fn(&MetadataImage) -> bool) {
        loop {
            let published = self.published();
            if predicate(&self.image.read()) {
                return;
            }
            published.await;
        }
    }

    /// Waits for a matching image that has been applied to the local partitions.
    pub(crate) async fn wait_for_applied(&self, predicate: impl Fn(&MetadataImage) -> bool) {
        let applied =
            |image: &MetadataImage| self.applied.load(Ordering::Acquire) && predicate(image);
        self.wait_for(applied).await;
    }
}
