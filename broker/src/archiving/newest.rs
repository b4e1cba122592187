//! The newest restore point, as this broker's replicas know it.

use std::sync::Arc;

use archive::{ArchiveError, Point, TopicId};
use parking_lot::Mutex;
use quorum::features::ARCHIVE;
use tokio::sync::Notify;

use super::{Archiver, rows};

#[derive(Debug, Default)]
pub(super) struct Newest {
    /// The default point until one is read.
    point: Mutex<Arc<Point>>,
    /// Lets concurrent callers share one request.
    refreshing: tokio::sync::Mutex<()>,
    announced: Notify,
}

impl Newest {
    pub(super) fn get(&self) -> Arc<Point> {
        Arc::clone(&self.point.lock())
    }

    /// Notes that the controller has committed point `sequence`.
    pub(super) fn announce(&self, sequence: u64) {
        if sequence > self.get().id.sequence {
            self.announced.notify_one();
        }
    }
}

impl Archiver {
    /// Reads the newest point, unless one after `known` has been read already.
    pub(super) async fn point_after(&self, known: u64) -> Result<Arc<Point>, ArchiveError> {
        let _refreshing = self.newest.refreshing.lock().await;
        let current = self.newest.get();
        let Some(bucket) = self.stores.own.as_ref().filter(|_| current.id.sequence <= known) else {
            return Ok(current);
        };
        let Some(point) = bucket.newest_after(current.id.sequence).await? else {
            return Ok(current);
        };
        if rows::identity(&self.cluster.image()).is_none_or(|it| it.archive_id != point.archive_id)
        {
            let url = bucket.url().to_owned();
            return Err(ArchiveError::OtherOwner { url, cluster_id: point.cluster_id });
        }
        let point = Arc::new(point);
        *self.newest.point.lock() = Arc::clone(&point);
        Ok(point)
    }

    /// Applies each new point to the replicas of tiered topics, and removes their archived segments.
    /// During an outage of the store, it continues with the last one, unless that has disappeared.
    pub(super) async fn follow_points(self: &Arc<Self>) {
        let Some(bucket) = self.stores.own.as_ref().filter(|_| self.cluster.roles.broker) else {
            return;
        };
        let mut has_disappeared = false;
        loop {
            let announced = self.newest.announced.notified();
            let is_announced =
                tokio::time::timeout(self.settings.interval, announced).await.is_ok();
            let known = self.newest.get().id.sequence;
            if (is_announced || known == 0)
                && let Err(error) = self.point_after(known).await
            {
                self.record_error(&error);
            }
            self.reads.expire(self.cluster.clock.monotonic_ms());
            // Without the feature, a broker that cannot read the archive could become the leader.
            if self.cluster.image().feature_level(ARCHIVE) == 0 {
                continue;
            }
            if self.newest.get().id.sequence > known {
                has_disappeared = false;
            } else if known > 0 {
                match bucket.has_reached(known).await {
                    Ok(exists) => has_disappeared = !exists,
                    Err(error) => has_disappeared |= error.is_bucket_missing(),
                }
            }
            if !has_disappeared {
                self.blocking(Self::apply_newest).await;
            }
        }
    }

    fn apply_newest(&self) {
        let point = self.newest.get();
        for partition in self.partitions.view().online() {
            if partition.settings().tiering.is_some() {
                partition.apply_entry(point.entry(TopicId(partition.topic_id), partition.index));
            }
        }
        self.partitions.offload(self.settings.min_free_disk_percent);
    }
}
