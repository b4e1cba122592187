//! The newest restore point, as this broker's replicas know it.

use std::sync::Arc;

use archive::{ArchiveError, Bucket, Point, TopicId};
use parking_lot::Mutex;
use quorum::features::ARCHIVE;
use tokio::sync::Notify;

use super::{Archiver, rows};
use crate::partition::KnownPoint;

#[derive(Debug, Default)]
pub(super) struct Newest {
    /// The default point until one is read.
    point: Mutex<Arc<Point>>,
    /// The point that was read before it.
    previous: Mutex<Arc<Point>>,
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
    /// Reads this cluster's newest point, unless one after `known` has been read already.
    pub(super) async fn point_after(&self, known: u64) -> Result<Arc<Point>, ArchiveError> {
        let _refreshing = self.newest.refreshing.lock().await;
        let current = self.newest.get();
        if current.id.sequence > known {
            return Ok(current);
        }
        let Some(bucket) = self.stores.own.as_ref() else {
            return Ok(current);
        };
        let point = self.read_own_point(bucket, current.id.sequence).await?;
        Ok(self.set_newest(point.filter(|point| point.id.sequence > current.id.sequence)))
    }

    /// Like [`Archiver::point_after`], but also accepts an earlier point, or another one with the same
    /// number. The controller continues from such a point if the store has lost the known one.
    pub(super) async fn reload_point(&self) -> Result<Arc<Point>, ArchiveError> {
        let _refreshing = self.newest.refreshing.lock().await;
        let Some(bucket) = &self.stores.own else { return Ok(self.newest.get()) };
        Ok(self.set_newest(self.read_own_point(bucket, 0).await?))
    }

    /// Returns the newest point after `known` or, if another copy of the cluster wrote that, the last
    /// one of this cluster.
    async fn read_own_point(
        &self,
        bucket: &Bucket,
        known: u64,
    ) -> Result<Option<Point>, ArchiveError> {
        let Some(point) = bucket.newest_after(known).await? else { return Ok(None) };
        let image = self.cluster.image();
        if rows::identity(&image).is_none_or(|it| it.archive_id != point.archive_id) {
            let url = bucket.url().to_owned();
            return Err(ArchiveError::OtherOwner { url, cluster_id: point.cluster_id });
        }
        let lineage = rows::lineage(&image);
        if lineage.includes(&point) { Ok(Some(point)) } else { lineage.last_point(bucket).await }
    }

    /// Replaces the newest point, if there is a new one, and returns it.
    fn set_newest(&self, new: Option<Point>) -> Arc<Point> {
        let mut newest = self.newest.point.lock();
        if let Some(new) = new.filter(|new| new.id != newest.id) {
            *self.newest.previous.lock() = std::mem::replace(&mut *newest, Arc::new(new));
        }
        self.partitions.set_known_point(KnownPoint::Read(Arc::clone(&newest)));
        Arc::clone(&newest)
    }

    /// Applies each new point to the replicas of tiered topics, and has archived segments removed.
    /// During an outage of the store, it continues with the last one, unless that has disappeared.
    pub(super) async fn follow_points(self: &Arc<Self>) {
        if !self.cluster.roles.broker {
            return;
        }
        let Some(bucket) = self.stores.own.as_ref() else {
            return;
        };
        let mut has_disappeared = false;
        loop {
            let announced = self.newest.announced.notified();
            let is_announced =
                tokio::time::timeout(self.settings.interval, announced).await.is_ok();
            if self.cluster.image().is_standby() {
                self.offloads.suspend();
                continue;
            }
            let known = self.newest.get().id.sequence;
            if (is_announced || known == 0)
                && let Err(error) = self.point_after(known).await
            {
                self.record_error(&error);
            }
            self.reads.expire(self.cluster.clock.monotonic_ms());
            // Without the feature, a broker that cannot read the archive could become the leader.
            if self.cluster.image().feature_level(ARCHIVE) == 0 {
                self.offloads.suspend();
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
            // Another copy of the cluster may delete the objects of this one.
            let is_superseded = self.status.lock().superseded_by.is_some();
            if has_disappeared || is_superseded {
                self.offloads.suspend();
            } else {
                self.blocking(Self::apply_newest).await;
                self.offloads.request();
            }
        }
    }

    fn apply_newest(&self) {
        let point = self.newest.get();
        let previous = Arc::clone(&self.newest.previous.lock());
        for partition in self.partitions.view().online() {
            if partition.settings().tiering.is_some() {
                let topic = TopicId(partition.topic_id);
                let index = partition.index;
                let repairable = point.first_repairable(topic, index, partition.offloaded().end);
                partition.apply_entry(
                    point.entry(topic, index),
                    previous.entry(topic, index),
                    repairable,
                );
            }
        }
    }
}
