//! Removes the archived segments of tiered topics, by their local retention and under disk pressure.
//!
//! A replica first reads the pages and chunks with a segment's records. Followers do so too, because
//! the leader may change before it has verified them, or may no longer have the segment. If an object
//! is damaged, the segment stays. The broker's next report names the object, the controller confirms
//! the damage, and the leader repairs it.
//!
//! A nearly full disk cannot wait for the store. If the verified segments do not free enough space,
//! the others are removed too, except those that are needed for a repair.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use archive::{ArchiveError, Bucket, Condition, Damage, Object, Point, TopicId};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use planted_bugs::planted;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

use super::Archiver;
use crate::partition::{DueSegments, FullDirectory, Partition};

/// The number of objects in memory, and of partitions that are verified concurrently.
const CONCURRENT_READS: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Offloads {
    requested: Notify,
    is_allowed: AtomicBool,
    /// The findings that no report has yet.
    damage: Mutex<Vec<Damage>>,
}

impl Offloads {
    /// Requests a pass, after the replicas have applied the newest point.
    pub(super) fn request(&self) {
        self.is_allowed.store(true, Ordering::Relaxed);
        self.requested.notify_one();
    }

    /// Stops all removals until the next request.
    pub(super) fn suspend(&self) {
        self.is_allowed.store(false, Ordering::Relaxed);
    }

    pub(super) fn take_damage(&self) -> Vec<Damage> {
        std::mem::take(&mut *self.damage.lock())
    }
}

impl Archiver {
    /// Runs a pass after each request.
    pub(super) async fn offload_segments(self: &Arc<Self>) {
        let Some(bucket) = self.stores.own.as_ref() else { return };
        loop {
            self.offloads.requested.notified().await;
            if !self.offloads.is_allowed.load(Ordering::Relaxed) {
                continue;
            }
            let expired = self.blocking(|archiver| archiver.partitions.expired_segments()).await;
            let mut pass = Pass {
                archiver: self,
                bucket,
                deadline: Instant::now() + self.settings.interval,
                reads: Semaphore::new(CONCURRENT_READS),
                has_failed: AtomicBool::new(false),
            };
            pass.apply_retention(&expired.unwrap_or_default()).await;
            let percent = self.settings.min_free_disk_percent;
            let full = self.blocking(move |it| it.partitions.full_directories(percent)).await;
            // A backlog of retention must not force the removal of unverified segments.
            pass.deadline = Instant::now() + self.settings.interval;
            for directory in full.unwrap_or_default() {
                pass.free_space(&directory).await;
            }
        }
    }
}

struct Pass<'a> {
    archiver: &'a Arc<Archiver>,
    bucket: &'a Bucket,
    /// No verification of a segment starts later, so that a backlog cannot delay freeing a full disk.
    deadline: Instant,
    reads: Semaphore,
    /// Set when the store fails. Further reads would only prolong the pass.
    has_failed: AtomicBool,
}

struct Removed {
    bytes: u64,
    /// Whether all due segments were verified.
    is_complete: bool,
}

impl Pass<'_> {
    async fn apply_retention(&self, expired: &[DueSegments]) {
        let removals: Vec<_> = expired.iter().map(|due| self.remove_verified(due)).collect();
        let removed: Vec<Removed> =
            stream::iter(removals).buffer_unordered(CONCURRENT_READS).collect().await;
        if removed.iter().any(|it| it.bytes > 0) {
            self.archiver.blocking(|it| it.partitions.free_removed_segments()).await;
        }
    }

    async fn free_space(&self, directory: &FullDirectory) {
        let mut freed = 0;
        let mut unverified = Vec::new();
        for partition in &directory.partitions {
            let needed = directory.missing_bytes.saturating_sub(freed);
            let Some(due) = self.oldest_segments(partition, needed).await else { continue };
            let removed = self.remove_verified(&due).await;
            freed += removed.bytes;
            if !removed.is_complete {
                unverified.push(partition);
            }
        }
        let mut unverified_bytes = 0;
        for partition in unverified {
            let needed = directory.missing_bytes.saturating_sub(freed + unverified_bytes);
            let due = self.oldest_segments(partition, needed).await;
            let Some(end) = due.and_then(|due| due.ends.last().copied()) else { continue };
            let end = end.min(partition.first_lost_offset().unwrap_or(end));
            unverified_bytes += self.remove_before(partition, end).await;
        }
        freed += unverified_bytes;
        if freed > 0 {
            tracing::warn!(
                directory = directory.name,
                freed,
                unverified_bytes,
                "the disk is nearly full: removed archived segments before their local retention"
            );
            self.archiver.blocking(|it| it.partitions.free_removed_segments()).await;
        }
    }

    async fn oldest_segments(&self, partition: &Arc<Partition>, bytes: u64) -> Option<DueSegments> {
        if bytes == 0 {
            return None;
        }
        let partition = Arc::clone(partition);
        self.archiver.blocking(move |_| partition.oldest_segments(bytes)).await.flatten()
    }

    /// Removes the segments before the first one that cannot be verified.
    async fn remove_verified(&self, due: &DueSegments) -> Removed {
        let mut verified_end = due.start;
        for &end in &due.ends {
            if end > verified_end {
                let Some(next) = self.verify(&due.partition, verified_end..end).await else {
                    break;
                };
                verified_end = next;
            }
        }
        due.partition.note_verified(due.start..verified_end);
        let last = due.ends.iter().copied().rfind(|end| *end <= verified_end);
        let bytes = match last {
            Some(end) => self.remove_before(&due.partition, end).await,
            None => 0,
        };
        Removed { bytes, is_complete: last == due.ends.last().copied() }
    }

    async fn remove_before(&self, partition: &Arc<Partition>, end: i64) -> u64 {
        if !self.archiver.offloads.is_allowed.load(Ordering::Relaxed) {
            return 0;
        }
        let partition = Arc::clone(partition);
        self.archiver.blocking(move |_| partition.offload_before(end)).await.unwrap_or(0)
    }

    /// Reads the objects with these offsets. If all are intact, returns the end of the last chunk.
    async fn verify(&self, replica: &Partition, offsets: Range<i64>) -> Option<i64> {
        let point = self.archiver.newest.get();
        let topic = TopicId(replica.topic_id);
        let partition = replica.index;
        let entry = point.entry(topic, partition)?;
        let chunks_end = entry.chunks_end;
        planted!(UnarchivedSegmentEvicted, chunks_end => chunks_end + 20);
        planted!(DamagedChunkEvicted if offsets.end <= chunks_end => return Some(offsets.end));
        let is_needed = |object: &Object| {
            object.records().is_some_and(|(id, index, range)| {
                let overlaps = *range.start() < offsets.end && offsets.start <= *range.end();
                id == topic && index == partition && overlaps
            })
        };
        // The controller notices when a listed object returns.
        let is_damaged = point.own_damage().any(|damage| is_needed(&damage.object));
        if is_damaged || chunks_end < offsets.end || Instant::now() >= self.deadline {
            return None;
        }
        let mut chunks: Vec<Object> = Vec::new();
        for page in entry.chunks.pages_from(offsets.start) {
            let page = Object::Page { topic, partition, page: page.clone() };
            if is_needed(&page) {
                chunks.extend(self.check(replica, &point, &page).await?);
            }
        }
        chunks.retain(is_needed);
        let checks: Vec<_> = chunks.iter().map(|it| self.check(replica, &point, it)).collect();
        let are_intact = join_all(checks).await.iter().all(Option::is_some);
        let last = chunks.last().and_then(Object::records);
        let end = last.map_or(0, |(_, _, range)| *range.end() + 1);
        are_intact.then_some(end.max(offsets.end))
    }

    /// Returns the objects that `object` names, if it is intact.
    async fn check(
        &self,
        replica: &Partition,
        point: &Point,
        object: &Object,
    ) -> Option<Vec<Object>> {
        let _permit = self.reads.acquire().await.ok()?;
        if self.has_failed.load(Ordering::Relaxed) {
            return None;
        }
        match object.check(self.bucket).await {
            Ok(Condition::Intact(named)) => return Some(named),
            Ok(Condition::Damaged(error)) => self.record_damage(replica, point, object, &error),
            Err(error) => {
                // The whole archive has disappeared.
                if error.is_loss() || error.is_bucket_missing() {
                    self.archiver.offloads.suspend();
                }
                self.has_failed.store(true, Ordering::Relaxed);
                self.archiver.record_error(&error);
            }
        }
        None
    }

    fn record_damage(
        &self,
        replica: &Partition,
        point: &Point,
        object: &Object,
        error: &ArchiveError,
    ) {
        self.archiver.record_error(&format!("{replica} keeps its segments, because {error}"));
        if error.is_loss()
            && let Some((topic, partition, offsets)) = object.records()
            && let Some(entry) = point.entry(topic, partition)
        {
            replica.note_lost_object(entry.start.max(*offsets.start()));
        }
        // Points list only the damage of their own archive.
        if !object.key().is_attached() {
            let damage = Damage::new(object.clone(), point.id.sequence, error);
            Damage::merge(&mut self.archiver.offloads.damage.lock(), vec![damage]);
        }
    }
}
