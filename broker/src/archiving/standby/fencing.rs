//! Recognizes that the peer has been promoted in place of this cluster.

use std::time::Duration;

use archive::Point;
use planted_bugs::planted;
use quorum::MetadataImage;
use tokio::time::timeout;

use super::rows::{own_writer, promotion};
use crate::archiving::Archiver;

/// The longest time for which a broker that has found a promotion waits for its controller.
const FENCING_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns whether `peer` shows a later promotion in the history of the cluster. `own` is the cluster's
/// newest point, as far as it is known.
pub(in crate::archiving) fn is_superseded(
    image: &MetadataImage,
    own: &Point,
    peer: &Point,
) -> bool {
    planted!(PromotionIgnoredByPrimary, return false);
    let Some(this) = own_writer(image) else { return false };
    let other = peer.writer();
    let is_related = peer.was_written_by(&this.archive_id)
        || own.writers.iter().any(|writer| peer.was_written_by(&writer.archive_id));
    is_related && other.archive_id != this.archive_id && other.outranks(&this)
}

/// Returns whether a mirror's delayed request has written `point` after the cluster's promotion. That is
/// possible if the mirror has skipped numbers. The peer's archive has the original.
pub(in crate::archiving) fn is_late_copy(image: &MetadataImage, point: &Point) -> bool {
    let promoted = promotion(image).and_then(|row| row.followed);
    point.is_mirrored()
        && promoted.is_some_and(|promoted| promoted.point.sequence < point.id.sequence)
        && own_writer(image).is_some_and(|own| own.outranks(&point.writer()))
}

impl Archiver {
    /// Keeps a former primary from serving before its controller has seen the peer's promotion. An
    /// unavailable peer delays the start only briefly.
    pub(in crate::archiving) async fn await_fencing(&self) {
        let Some(peer) = &self.stores.peer else { return };
        let read = timeout(self.settings.commit_hold, peer.head_near(0)).await;
        let Ok(Ok(Some(head))) = read else { return };
        if head.point.writer().promotions == 0 {
            return;
        }
        let is_decided = |image: &MetadataImage| {
            image.is_read_only()
                || (own_writer(image).is_some()
                    && !is_superseded(image, &Point::default(), &head.point))
        };
        timeout(FENCING_TIMEOUT, self.cluster.image.wait_for(is_decided)).await.ok();
    }
}
