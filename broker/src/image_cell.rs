//! [`ImageCell`]: the metadata as this node shows it to everybody here.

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
    /// Whether this broker's partitions are as the image says.
    opened: AtomicBool,
    /// Whether a user or a client id has a quota: every request asks, and takes no lock for that.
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

    /// Shows an image. `opened`: this broker's partitions are as it says.
    pub(crate) fn publish(&self, image: Arc<MetadataImage>, opened: bool) {
        let has_client_quotas = image.quotas().all().has_any_for_clients();
        self.has_client_quotas.store(has_client_quotas, Ordering::Relaxed);
        *self.image.write() = image;
        self.opened.store(opened, Ordering::Release);
        self.published.notify_waiters();
    }

    /// Over when an image is published after this call.
    pub(crate) fn published(&self) -> Notified<'_> {
        self.published.notified()
    }

    /// Waits for an image.
    pub(crate) async fn wait_for(&self, fits: impl Fn(&MetadataImage) -> bool) {
        loop {
            let published = self.published();
            if fits(&self.image.read()) {
                return;
            }
            published.await;
        }
    }

    /// Waits for an image, and for this broker's partitions to be as it says.
    pub(crate) async fn wait_for_opened(&self, fits: impl Fn(&MetadataImage) -> bool) {
        let opened = |image: &MetadataImage| self.opened.load(Ordering::Acquire) && fits(image);
        self.wait_for(opened).await;
    }
}
