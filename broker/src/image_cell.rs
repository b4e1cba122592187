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
    opened: AtomicBool,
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

    /// Publishes an image. `opened` is whether it has been applied to the local partitions.
    pub(crate) fn publish(&self, image: Arc<MetadataImage>, opened: bool) {
        let has_client_quotas = image.quotas().all().has_any_for_clients();
        self.has_client_quotas.store(has_client_quotas, Ordering::Relaxed);
        *self.image.write() = image;
        self.opened.store(opened, Ordering::Release);
        self.published.notify_waiters();
    }

    /// Completes when the next image is published.
    pub(crate) fn published(&self) -> Notified<'_> {
        self.published.notified()
    }

    pub(crate) async fn wait_for(&self, fits: impl Fn(&MetadataImage) -> bool) {
        loop {
            let published = self.published();
            if fits(&self.image.read()) {
                return;
            }
            published.await;
        }
    }

    /// Waits for a matching image that has been applied to the local partitions.
    pub(crate) async fn wait_for_opened(&self, fits: impl Fn(&MetadataImage) -> bool) {
        let opened = |image: &MetadataImage| self.opened.load(Ordering::Acquire) && fits(image);
        self.wait_for(opened).await;
    }
}
