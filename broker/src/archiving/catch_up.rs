//! Lets a replica that is about to lead copy the archived records that its log lacks.
//!
//! This happens if a partition has lost all its replicas, or an unclean election has chosen an outdated
//! one. Until then the replica has no role, so no producer reuses the offsets of those records.
//!
//! If an object is lost, the last point becomes a backup. An empty log then starts after the lost range, and
//! an only replica leaves a gap. Any other log ends before the range, because a gap would differ from a
//! returning replica within one leader epoch. Every other error is reported and retried, because the
//! records may still exist.

use std::sync::Arc;
use std::time::Duration;

use archive::{ArchiveError, Bucket, Entry, Point, PointReader, TopicId};
use futures_util::TryStreamExt;
use parking_lot::Mutex;
use quorum::MetadataImage;
use quorum::image::PartitionImage;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::restorer::CopyError;
use super::{Archiver, rows};
use crate::partition::{KnownPoint, Partition};

const CONCURRENT_PARTITIONS: usize = 8;
/// The additional time for which a store that responds can delay the start.
const SLOW_READ_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(super) struct CatchUps {
    slots: Semaphore,
    /// The last point of which a log has skipped records, until a backup retains them.
    skipped_at: Mutex<Option<u64>>,
}

impl Default for CatchUps {
    fn default() -> Self {
        Self { slots: Semaphore::new(CONCURRENT_PARTITIONS), skipped_at: Mutex::default() }
    }
}

impl CatchUps {
    /// Returns whether `newest` must become a backup, in case a skipped object can be restored.
    pub(super) fn needs_backup(&self, newest: &Point) -> bool {
        let mut skipped_at = self.skipped_at.lock();
        skipped_at.take_if(|at| newest.last_truncation().is_some_and(|(_, kept)| kept >= *at));
        skipped_at.is_some()
    }
}

impl Archiver {
    /// Reads the newest point before the broker registers, so that its replicas know whether they are
    /// behind. An unavailable store delays the start only briefly.
    pub(crate) async fn read_archived_ends(&self) {
        let Some(bucket) = &self.stores.own else { return };
        self.partitions.set_known_point(KnownPoint::Unread);
        let committed = rows::lineage(&self.cluster.image()).committed();
        let read = bucket.head_near(committed);
        let read = read_if_available(read, bucket.is_available(), self.settings.commit_hold);
        let (head, ()) = tokio::join!(read, self.await_fencing());
        if let Some(Ok(head)) = head {
            // Only the metadata can tell whether the point is this cluster's, which `catch_up` checks.
            let point = head.map_or_default(|head| head.point);
            self.partitions.set_known_point(KnownPoint::Read(Arc::new(point)));
        }
    }

    /// Prepares a replica of a topic that is not being restored, if it is about to lead.
    pub(super) async fn prepare_leader(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        image: &MetadataImage,
    ) -> Result<(), CopyError> {
        let topic = image.topic_by_id(&partition.topic_id);
        let assigned = topic.and_then(|topic| topic.partition(partition.index));
        let Some(assigned) = assigned.filter(|it| it.leader == self.cluster.node_id) else {
            return Ok(());
        };
        if self.partitions.may_be_behind(partition, assigned) {
            self.catch_up(partition, image, assigned).await?;
        }
        if !partition.has_orphans() {
            return Ok(());
        }
        let replica = Arc::clone(partition);
        let leader_epoch = assigned.leader_epoch;
        let now_ms = self.cluster.clock.now_ms();
        self.write(move || replica.abort_orphans(leader_epoch, now_ms)).await
    }

    /// Continues a future leader's log to the end of the newest point, if it is a prefix of the archived one.
    async fn catch_up(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        image: &MetadataImage,
        assigned: &PartitionImage,
    ) -> Result<(), CopyError> {
        let Some(bucket) = &self.stores.own else { return Ok(()) };
        // The published image, which identifies this cluster's points, may be older.
        self.cluster.image.wait_for_applied(|applied| applied.offset() >= image.offset()).await;
        // An empty mount point or an older copy of the store lacks records too.
        let has_points = rows::identity(image).is_some_and(|identity| identity.url.is_some());
        let sequence = rows::lineage(image).committed().max(has_points.into());
        if sequence > 0 && !bucket.has_reached(sequence).await? {
            return Err(ArchiveError::PointGone { url: bucket.url().to_owned(), sequence }.into());
        }
        let point = match self.point_after(self.newest.get().id.sequence).await {
            Err(ArchiveError::OtherOwner { .. }) => return Ok(()),
            point => point?,
        };
        let entry = point.entry(TopicId(partition.topic_id), partition.index);
        let Some(entry) = entry else { return Ok(()) };
        let mut is_complete = false;
        if partition.is_behind(entry) {
            let _slot = self.catch_ups.slots.acquire().await;
            let reader = PointReader::new(bucket, Arc::clone(&point)).await?;
            let from = partition.end_offset();
            let is_only_replica = assigned.replicas.len() == 1;
            let copied =
                self.copy_missing(bucket, &reader, partition, entry, is_only_replica).await;
            if partition.end_offset() != from {
                partition.set_has_copied(true);
            }
            is_complete = copied?;
            if is_complete {
                tracing::warn!(
                    %partition, from, end = entry.end,
                    "copied the records that the log lacked from the archive"
                );
            }
        }
        if !is_complete && !partition.has_copied() {
            return Ok(());
        }
        // The markers of the open transactions may be lost too. They belong to the new epoch.
        let replica = Arc::clone(partition);
        let start = entry.start;
        let now_ms = self.cluster.clock.now_ms();
        let leader_epoch = assigned.leader_epoch;
        self.write(move || replica.end_restored_log(start, leader_epoch, now_ms, now_ms)).await
    }

    /// Returns `false` if the log has diverged from the archive, or cannot continue after a lost object.
    /// No replica can repair that object, so the next point retains this one as a backup.
    async fn copy_missing(
        self: &Arc<Self>,
        bucket: &Bucket,
        reader: &PointReader,
        partition: &Arc<Partition>,
        entry: &Entry,
        is_only_replica: bool,
    ) -> Result<bool, CopyError> {
        let start = entry.start;
        let now_ms = self.cluster.clock.now_ms();
        let topic = TopicId(partition.topic_id);
        match is_prefix(reader, partition).await {
            Ok(true) => {}
            Ok(false) => return Ok(false),
            // An earlier attempt has compared the log, and may have skipped its last offset.
            Err(error) if error.is_loss() && partition.has_copied() => {}
            // The log keeps no records that could differ.
            Err(error)
                if error.is_loss()
                    && (partition.has_no_records() || partition.end_offset() < start) => {}
            Err(error) if error.is_loss() => {
                let offset = (partition.end_offset() - 1).max(start);
                let lost = reader.lost_at(topic, partition.index, offset).await?.ok_or(error)?;
                tracing::error!(%partition, error = %lost.cause, "cannot compare the log with the archive");
                return Ok(false);
            }
            Err(error) => return Err(error.into()),
        }
        if (1..start).contains(&partition.end_offset()) {
            let replica = Arc::clone(partition);
            self.write(move || replica.restart_at(replica.end_offset(), now_ms)).await?;
        }
        if partition.settings().tiering.is_some() && partition.size_and_lag().0 == 0 {
            let prefix = self.readable_prefix(bucket, entry, now_ms).await?;
            let replica = Arc::clone(partition);
            self.write(move || Ok(replica.resume_after(None, prefix, now_ms)?)).await?;
        }
        let mut pieces = reader.read(topic, partition.index, partition.end_offset());
        loop {
            let replica = Arc::clone(partition);
            match pieces.try_next().await {
                Ok(None) => return Ok(true),
                Ok(Some(piece)) => {
                    self.write(move || replica.append_archived(&piece.batches, start, now_ms))
                        .await?;
                }
                Err(error) if error.is_loss() => {
                    let offset = partition.end_offset().max(start);
                    let lost = reader.lost_at(topic, partition.index, offset).await?;
                    let lost = lost.ok_or(error)?;
                    if !is_only_replica && !partition.has_no_records() {
                        tracing::error!(
                            %partition, error = %lost.cause, "cannot copy the records that the log lacks"
                        );
                        return Ok(false);
                    }
                    tracing::error!(
                        %partition, offsets = ?lost.offsets, error = %lost.cause,
                        "the log continues after records that the archive has lost"
                    );
                    let end = lost.offsets.end;
                    *self.catch_ups.skipped_at.lock() = Some(reader.point().id.sequence);
                    self.write(move || replica.skip_archived(lost.offsets, start, now_ms)).await?;
                    pieces = reader.read(topic, partition.index, end);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}

/// Waits for `read` for `hold`, and longer if `is_available` has returned `true` by then.
async fn read_if_available<T>(
    read: impl Future<Output = T>,
    is_available: impl Future<Output = bool>,
    hold: Duration,
) -> Option<T> {
    let deadline = async {
        let (response, ()) = tokio::join!(timeout(hold, is_available), sleep(hold));
        if matches!(response, Ok(true)) {
            sleep(SLOW_READ_TIMEOUT).await;
        }
    };
    tokio::select! {
        biased;
        value = read => Some(value),
        () = deadline => None,
    }
}

/// Returns whether the archive begins after the log, or has its last offset in the same leader epoch and
/// therefore all its records.
pub(super) async fn is_prefix(
    reader: &PointReader,
    partition: &Partition,
) -> Result<bool, ArchiveError> {
    let end = partition.end_offset();
    if end == 0 {
        return Ok(true);
    }
    let mut pieces = reader.read(TopicId(partition.topic_id), partition.index, end - 1);
    let batches = pieces.try_next().await?.map_or_default(|piece| piece.batches);
    let last = batches.first().map(|batch| batch.header()).filter(|it| it.base_offset < end);
    Ok(last.is_none_or(|header| {
        // Compaction merges empty batches.
        let has_same_end = header.next_offset() == end || header.record_count == 0;
        has_same_end && partition.last_epoch() == Some(header.partition_leader_epoch)
    }))
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn start_waits_for_a_slow_read_only_if_the_store_responds() {
        let hold = Duration::from_millis(1);
        assert_eq!(read_if_available(sleep(hold * 50), ready(true), hold).await, Some(()));
        assert_eq!(read_if_available(sleep(SLOW_READ_TIMEOUT), pending(), hold).await, None);
    }
}
