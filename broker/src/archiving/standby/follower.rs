//! Keeps a standby's replicas equal to the followed restore point.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use archive::{ArchiveError, Entry, Point, PointReader, TopicId};
use archive_api::{PointId, Source};
use backoff::Backoff;
use futures_util::TryStreamExt;
use parking_lot::Mutex;
use planted_bugs::planted;
use quorum::MetadataImage;
use quorum::image::STANDBY_KEY;
use serde::{Deserialize, Serialize};
use storage::log::AppendError;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::alignment::{self, Alignment, Origin, Provenance};
use super::rows::{self, Followed};
use crate::archiving::Archiver;
use crate::archiving::catch_up::is_prefix;
use crate::archiving::restorer::CopyError;
use crate::partition::{Partition, RestoreError, is_leader_or_candidate};

const CONCURRENT_PARTITIONS: usize = 16;
const MAX_BACKOFF: Duration = Duration::from_secs(10);
/// The most failures that a broker reports.
const MAX_FAILURES: usize = 16;

/// The state that a broker's followed replicas share.
#[derive(Debug)]
pub(in crate::archiving) struct Followers {
    /// The last point that a replica has read.
    reader: tokio::sync::Mutex<Option<Arc<PointReader>>>,
    /// The final point of a demotion, or `None` in it if that has expired.
    kept: tokio::sync::Mutex<Option<(u64, Option<Arc<Point>>)>>,
    slots: Semaphore,
    failures: Mutex<BTreeMap<(TopicId, i32), Failure>>,
}

impl Default for Followers {
    fn default() -> Self {
        Self {
            reader: tokio::sync::Mutex::default(),
            kept: tokio::sync::Mutex::default(),
            slots: Semaphore::new(CONCURRENT_PARTITIONS),
            failures: Mutex::default(),
        }
    }
}

impl Followers {
    /// Frees the points, which no replica needs any more.
    pub(in crate::archiving) async fn clear(&self) {
        *self.reader.lock().await = None;
        *self.kept.lock().await = None;
    }
}

/// The last failed attempt of a replica.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::archiving) struct Failure {
    pub(in crate::archiving) message: String,
    pub(in crate::archiving) is_stalled: bool,
    /// The records whose object is damaged in the standby's archive, if that is the cause.
    pub(in crate::archiving) damaged: Option<DamagedRecords>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::archiving) struct DamagedRecords {
    pub(in crate::archiving) point: u64,
    pub(in crate::archiving) partition: (TopicId, i32),
    /// The log end offset. The replica reads this offset or the one before it.
    pub(in crate::archiving) offset: i64,
}

/// The state of a broker's followed replicas.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(in crate::archiving) struct FollowReport {
    pub(in crate::archiving) broker_epoch: i64,
    /// The oldest point that a replica has, unless one has none.
    pub(in crate::archiving) oldest: Option<PointId>,
    /// The number of replicas that lack the followed point.
    pub(in crate::archiving) behind: usize,
    /// The others, if that is the point of the promotion.
    pub(in crate::archiving) ready: Vec<(TopicId, i32)>,
    pub(in crate::archiving) failures: Vec<Failure>,
}

/// A partition at the followed point.
struct Target {
    reader: Arc<PointReader>,
    entry: Entry,
    origin: Origin,
    is_tiered: bool,
}

impl Archiver {
    /// Reports this broker's replicas of followed partitions.
    pub(in crate::archiving) fn follow_report(&self) -> FollowReport {
        let image = self.cluster.image();
        let view = self.partitions.view();
        let failures =
            self.followers.failures.lock().values().take(MAX_FAILURES).cloned().collect();
        let broker_epoch = self.cluster.broker_epoch.load();
        let mut report = FollowReport { broker_epoch, failures, ..FollowReport::default() };
        let Some(followed) = rows::standby(&image).and_then(|row| row.followed) else {
            return report;
        };
        report.oldest = Some(followed.point);
        for topic in image.topics().iter() {
            for (index, state) in topic.iter() {
                if !state.replicas.contains(&self.cluster.node_id) || !image.is_followed(state) {
                    continue;
                }
                let replica = view.by_id(&topic.id).and_then(|topic| topic.partition(index).ok());
                let point = replica
                    .filter(|replica| replica.is_restoring())
                    .and_then(|replica| replica.followed_point())
                    .filter(|(copy_id, _)| *copy_id == followed.copy_id)
                    .map(|(_, point)| point);
                if point != Some(followed.point) {
                    report.behind += 1;
                    let both = report.oldest.zip(point);
                    report.oldest = both.map(|(a, b)| if a.sequence < b.sequence { a } else { b });
                } else if followed.is_promoted {
                    report.ready.push((TopicId(topic.id), index));
                }
            }
        }
        report
    }

    /// Copies each followed point into a replica, until it may take a role or is removed.
    pub(in crate::archiving) async fn follow(self: &Arc<Self>, partition: &Arc<Partition>) {
        let key = (TopicId(partition.topic_id), partition.index);
        let mut backoff =
            Backoff::new(self.settings.tick(), MAX_BACKOFF.min(self.settings.interval));
        let mut copied = None;
        while partition.is_restoring() && partition.was_followed() {
            // The published image may be older than the one that opened the replica.
            let image = self.blocking(|archiver| archiver.partitions.applied_image()).await;
            let topic = image.as_ref().and_then(|image| image.topic_by_id(&partition.topic_id));
            let state = topic.and_then(|topic| topic.partition(partition.index));
            let Some((image, state)) = image.as_deref().zip(state) else {
                // The broker is stopping, or the replica is being removed.
                sleep(self.settings.tick()).await;
                continue;
            };
            let is_followed = image.is_followed(state);
            let followed = rows::standby(image).and_then(|row| row.followed);
            let result = match &followed {
                _ if !is_followed => {
                    copied = None;
                    let is_ready = is_leader_or_candidate(state, self.cluster.node_id);
                    self.leave_standby(partition, image, is_ready).await
                }
                Some(followed) => self.copy_point(partition, followed, &mut copied).await,
                None => Ok(()),
            };
            let Err(error) = result else {
                self.followers.failures.lock().remove(&key);
                backoff.reset();
                if is_followed {
                    self.await_change(partition, image).await;
                }
                continue;
            };
            if partition.is_restoring() {
                let failure = describe(partition, followed.as_ref(), &error);
                self.record_error(&failure.message);
                self.followers.failures.lock().insert(key, failure);
                sleep(backoff.next_delay()).await;
            }
        }
        self.followers.failures.lock().remove(&key);
    }

    /// Waits until the followed point, or the partition, differs from that in `image`.
    async fn await_change(&self, partition: &Partition, image: &MetadataImage) {
        let state = |image: &MetadataImage| {
            let topic = image.topic_by_id(&partition.topic_id)?;
            topic.partition(partition.index).map(|state| state.partition_epoch)
        };
        let has_changed = |new: &MetadataImage| {
            let row = new.archive_rows().get(STANDBY_KEY);
            new.offset() > image.offset()
                && (row != image.archive_rows().get(STANDBY_KEY) || state(new) != state(image))
        };
        // A failure of the log directory changes no metadata.
        timeout(self.settings.interval * 2, self.cluster.image.wait_for_applied(has_changed))
            .await
            .ok();
    }

    /// Brings a log to the followed point. `copied` is the entry that it last had.
    async fn copy_point(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        followed: &Followed,
        copied: &mut Option<(Origin, Entry)>,
    ) -> Result<(), CopyError> {
        let point = Some((followed.copy_id, followed.point));
        if partition.followed_point() == point {
            return Ok(());
        }
        let target = self.target(partition, followed).await?;
        let is_unchanged = copied
            .as_ref()
            .is_some_and(|it| it.0 == target.origin && has_same_offsets(&it.1, &target.entry));
        let is_promoted = followed.is_promoted;
        if is_promoted || !is_unchanged {
            *copied = None;
            let _slot = self.followers.slots.acquire().await;
            self.align(partition, followed, &target).await?;
            // The chunks of a tiered topic are attached at the promotion.
            if is_promoted || !target.is_tiered {
                if !self.copy_records(partition, &target).await? {
                    return Ok(());
                }
                let replica = Arc::clone(partition);
                let start = target.entry.start;
                planted!(FollowedStartIgnored, start => 0);
                let now_ms = self.cluster.clock.now_ms();
                self.write(move || replica.end_followed(start, is_promoted, now_ms)).await?;
                *copied = Some((target.origin, target.entry));
            }
        }
        partition.set_followed_point(point);
        Ok(())
    }

    /// Prepares a replica for its role. Unless it `is_ready`, its log may be of any earlier point.
    async fn leave_standby(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        image: &MetadataImage,
        is_ready: bool,
    ) -> Result<(), CopyError> {
        planted!(LateReplicaNotAligned, is_ready => true);
        if !is_ready {
            let _slot = self.followers.slots.acquire().await;
            let aligned = match rows::promotion(image).and_then(|row| row.followed) {
                Some(followed) => self.align_if_readable(partition, &followed).await?,
                None => false,
            };
            if !aligned {
                self.reset(partition).await?;
            }
        }
        let replica = Arc::clone(partition);
        self.write(move || replica.stop_following()).await
    }

    /// Returns `false` if the point has expired or is damaged.
    async fn align_if_readable(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        followed: &Followed,
    ) -> Result<bool, CopyError> {
        let aligned = async {
            let target = self.target(partition, followed).await?;
            self.align(partition, followed, &target).await
        };
        match aligned.await {
            Ok(()) => Ok(true),
            Err(CopyError::Archive(error)) if !error.is_transient() => Ok(false),
            Err(CopyError::OtherArchive(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Makes the log a prefix of the target.
    async fn align(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        followed: &Followed,
        target: &Target,
    ) -> Result<(), CopyError> {
        let Target { reader, entry, origin, is_tiered } = target;
        let replica = Arc::clone(partition);
        let stored = self.blocking(move |_| replica.read_origin()).await;
        let stored = stored.ok_or(CopyError::Stopping)??;
        let stored: Option<Provenance> = stored.and_then(|it| serde_json::from_slice(&it).ok());
        let mut provenance = stored.filter(|it| it.origin.copy_id == origin.copy_id);
        if provenance.is_none() {
            provenance = self.kept_provenance(partition, followed).await?;
        }
        let compare =
            || alignment::compare(partition.shape(), provenance, *origin, entry, *is_tiered);
        let mut alignment = compare();
        if alignment == Alignment::Truncate {
            partition.set_followed_point(None);
            let replica = Arc::clone(partition);
            let end = entry.end;
            let now_ms = self.cluster.clock.now_ms();
            self.write(move || replica.truncate_restored(end, now_ms)).await?;
            alignment = compare();
        }
        let is_valid = match alignment {
            Alignment::Prefix => true,
            Alignment::Compare => is_prefix(reader, partition).await?,
            Alignment::Truncate | Alignment::Reset => false,
        };
        if !is_valid {
            self.reset(partition).await?;
            provenance = Some(Provenance { origin: *origin, kept_start: 0 });
        }
        if provenance != stored {
            let replica = Arc::clone(partition);
            let content = serde_json::to_vec(&provenance).unwrap_or_default();
            self.write(move || replica.write_origin(&content)).await?;
        }
        Ok(())
    }

    async fn reset(self: &Arc<Self>, partition: &Arc<Partition>) -> Result<(), CopyError> {
        partition.set_followed_point(None);
        if partition.end_offset() == 0 {
            return Ok(());
        }
        tracing::info!(%partition, "the log is copied again, because the archive does not continue it");
        let replica = Arc::clone(partition);
        let now_ms = self.cluster.clock.now_ms();
        self.write(move || replica.restart_at(0, now_ms)).await
    }

    /// Continues the log to the end of the target. Returns `false` if the partition has got a leader.
    async fn copy_records(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        Target { reader, entry, is_tiered, .. }: &Target,
    ) -> Result<bool, CopyError> {
        let now_ms = || self.cluster.clock.now_ms();
        let start = entry.start;
        if *is_tiered && entry.chunks_end > start.max(partition.end_offset()) {
            let bucket = self.stores.get(Source::Own)?;
            let prefix = self.readable_prefix(bucket, entry, now_ms()).await?;
            let replica = Arc::clone(partition);
            let now_ms = now_ms();
            self.write(move || Ok(replica.resume_after(None, prefix, now_ms)?)).await?;
        }
        if partition.end_offset().max(start) >= entry.end {
            return Ok(true);
        }
        let topic = TopicId(partition.topic_id);
        let mut pieces = reader.read(topic, partition.index, partition.end_offset());
        while let Some(piece) = pieces.try_next().await? {
            if !partition.is_followed() {
                return Ok(false);
            }
            let replica = Arc::clone(partition);
            let reserve_percent = self.settings.min_free_disk_percent;
            let now_ms = now_ms();
            let appended = self.write(move || {
                replica.check_space(piece.bytes, reserve_percent)?;
                replica.append_archived(&piece.batches, start, now_ms)
            });
            if let Err(error) = appended.await {
                // An empty log has no leader epoch that could show a divergence.
                if let CopyError::Log(RestoreError::Append(AppendError::OutOfOrder { .. })) = error
                {
                    self.reset(partition).await?;
                }
                return Err(error);
            }
        }
        Ok(true)
    }

    async fn target(
        &self,
        partition: &Partition,
        followed: &Followed,
    ) -> Result<Target, CopyError> {
        let reader = self.followed_reader(followed).await?;
        let point = reader.point();
        // The topic is new, and the next point has it.
        let entry = point.entry(TopicId(partition.topic_id), partition.index);
        let entry = entry.cloned().unwrap_or_default();
        let origin = Origin::of(followed.copy_id, point, &entry);
        Ok(Target { entry, origin, is_tiered: partition.settings().tiering.is_some(), reader })
    }

    async fn followed_reader(&self, followed: &Followed) -> Result<Arc<PointReader>, CopyError> {
        let is_followed =
            |point: &Point| (point.id, point.token) == (followed.point, followed.token);
        let mut last = self.followers.reader.lock().await;
        let known = last.as_ref().filter(|reader| is_followed(reader.point()));
        // A damaged object may have been repaired.
        if let Some(reader) = known.filter(|reader| reader.damage().is_none()) {
            return Ok(Arc::clone(reader));
        }
        let bucket = self.stores.get(Source::Own)?;
        let point = match known {
            Some(reader) => Arc::clone(reader.point()),
            None => Arc::new(bucket.point(followed.point.sequence).await?),
        };
        if !is_followed(&point) {
            return Err(CopyError::OtherArchive(bucket.url().to_owned()));
        }
        let reader = match &*last {
            Some(reader) => reader.move_to(point).await?,
            None => PointReader::new(bucket, point).await?,
        };
        Ok(Arc::clone(last.insert(Arc::new(reader))))
    }

    async fn kept_provenance(
        &self,
        partition: &Partition,
        followed: &Followed,
    ) -> Result<Option<Provenance>, CopyError> {
        let Some(sequence) = followed.kept else { return Ok(None) };
        if partition.end_offset() == 0 {
            return Ok(None);
        }
        let mut kept = self.followers.kept.lock().await;
        if kept.as_ref().is_none_or(|(copy_id, _)| *copy_id != followed.copy_id) {
            let point = match self.stores.get(Source::Own)?.point(sequence).await {
                Err(error) if error.is_loss() => None,
                point => Some(Arc::new(point?)),
            };
            *kept = Some((followed.copy_id, point.filter(|point| point.is_final)));
        }
        let Some((_, Some(point))) = &*kept else { return Ok(None) };
        let entry = point.entry(TopicId(partition.topic_id), partition.index);
        Ok(entry.and_then(|entry| {
            let origin = Origin::of(followed.copy_id, point, entry);
            Provenance::of_kept(partition.shape(), origin, entry)
        }))
    }
}

fn has_same_offsets(one: &Entry, other: &Entry) -> bool {
    (one.start, one.end, one.last_epoch) == (other.start, other.end, other.last_epoch)
}

fn describe(partition: &Partition, followed: Option<&Followed>, error: &CopyError) -> Failure {
    let is_damage = matches!(
        error,
        CopyError::Archive(error) if error.is_damage() || matches!(error, ArchiveError::Gap { .. })
    );
    let damaged = match followed {
        Some(followed) if is_damage => Some(DamagedRecords {
            point: followed.point.sequence,
            partition: (TopicId(partition.topic_id), partition.index),
            offset: partition.end_offset(),
        }),
        _ => None,
    };
    Failure {
        message: format!("cannot copy {partition}: {error}"),
        is_stalled: error.is_permanent(false),
        damaged,
    }
}
