//! Copies the records of restored topics into this broker's replicas.

use std::collections::{BTreeMap, btree_map};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use archive::{ArchiveError, Entry, PointReader, TopicId, Unreadable};
use archive_api::{ALLOW_PARTIAL, RECOVERY, Source};
use backoff::Backoff;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use protocol::records::{Batch, batches};
use quorum::MetadataImage;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::Archiver;
use super::messages::Unrestored;
use super::resume::archived_prefix;
use super::rows::{self, LostRange, RestoreRow, TopicRow};
use super::stores::NotConfigured;
use crate::partition::{Partition, RestoreError, SpaceError};
use crate::replication::copy::fetch_copy;

const CONCURRENT_PARTITIONS: usize = 8;
const MAX_BACKOFF: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Restores {
    progress: Mutex<BTreeMap<(TopicId, i32), Progress>>,
    /// The points that replicas are reading, by archive and number.
    readers: tokio::sync::Mutex<BTreeMap<(Source, u64), SharedReader>>,
    slots: Semaphore,
    /// The replicas that have their records, and wait for [`Restores::finishing`].
    copied: Mutex<Vec<Arc<Partition>>>,
    finishing: tokio::sync::Mutex<()>,
}

impl Default for Restores {
    fn default() -> Self {
        let (progress, readers, copied, finishing) = Default::default();
        Self { progress, readers, slots: Semaphore::new(CONCURRENT_PARTITIONS), copied, finishing }
    }
}

#[derive(Debug)]
struct SharedReader {
    reader: Arc<PointReader>,
    loaded_at: Instant,
}

impl SharedReader {
    /// A damaged object may have been repaired. All replicas share the cost of finding out.
    fn needs_reload(&self) -> bool {
        self.reader.damage().is_some() && self.loaded_at.elapsed() >= MAX_BACKOFF
    }
}

#[derive(Debug, Clone, Default)]
struct Progress {
    remaining_bytes: Option<u64>,
    error: Option<String>,
    lost: Option<LostRange>,
    may_skip: bool,
    is_stalled: bool,
    /// The first of the consecutive attempts that have found an object inaccessible.
    inaccessible_since: Option<Instant>,
}

impl Progress {
    /// Records a failed attempt. An object that stays inaccessible for `stall_timeout` stalls the restore.
    fn fail(
        &mut self,
        message: String,
        error: &CopyError,
        may_skip: bool,
        stall_timeout: Duration,
    ) {
        let is_inaccessible =
            matches!(error, CopyError::Archive(ArchiveError::Inaccessible { .. }));
        let since = self.inaccessible_since.unwrap_or_else(Instant::now);
        self.inaccessible_since = is_inaccessible.then_some(since);
        self.may_skip = may_skip;
        if is_inaccessible && since.elapsed() >= stall_timeout {
            self.is_stalled = true;
            self.error = Some(format!(
                "{message}; make it readable or, if its records are lost, delete it and skip them with \
                 {ALLOW_PARTIAL}"
            ));
        } else {
            self.is_stalled = error.is_permanent(may_skip);
            self.error = Some(message);
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CopyError {
    #[error(transparent)]
    NotConfigured(#[from] NotConfigured),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Lost(#[from] Box<LostRecords>),
    #[error("cannot write the log: {0}")]
    Log(#[from] RestoreError),
    #[error("the restore began in another archive than {0}: set the location back")]
    OtherSource(String),
    #[error("its archive.url {0} differs from the controller's")]
    OtherArchive(String),
    #[error("the broker is stopping")]
    Stopping,
}

impl CopyError {
    /// Returns whether only an administrator can end the error.
    pub(super) fn is_permanent(&self, may_skip: bool) -> bool {
        match self {
            Self::Lost(_) => !may_skip,
            Self::Archive(error) => !error.is_transient(),
            Self::NotConfigured(_) | Self::OtherSource(_) | Self::Log(RestoreError::Space(_)) => {
                true
            }
            Self::Log(_) | Self::OtherArchive(_) | Self::Stopping => false,
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error(
    "{} are lost, because {cause}; repair the object, or skip them with {ALLOW_PARTIAL}",
    range.describe(topic)
)]
pub(super) struct LostRecords {
    pub(super) topic: String,
    pub(super) range: LostRange,
    cause: ArchiveError,
}

impl LostRecords {
    pub(super) fn new(
        topic: &str,
        partition: i32,
        Unreadable { offsets, cause }: Unreadable,
    ) -> Self {
        let range = LostRange { partition, start: offsets.start, end: offsets.end };
        Self { topic: topic.to_owned(), range, cause }
    }
}

/// Returns the bytes that a replica copies from `entry`.
pub(super) fn bytes_to_copy(entry: &Entry, is_attached: bool) -> u64 {
    if is_attached { entry.bytes() - entry.chunks.bytes() } else { entry.bytes() }
}

impl Archiver {
    /// Restores each replica that is opened while its topic is being restored.
    pub(super) async fn restore_replicas(self: &Arc<Self>) {
        let mut changes = self.partitions.changes();
        let mut running = FuturesUnordered::new();
        loop {
            for topic in self.partitions.view().topics() {
                for partition in topic.online().filter(|it| it.is_restoring()) {
                    let mut progress = self.restores.progress.lock();
                    if let btree_map::Entry::Vacant(slot) = progress.entry(key(partition)) {
                        slot.insert(Progress::default());
                        running.push(self.restore(Arc::clone(partition)));
                    }
                }
            }
            if running.is_empty() {
                self.restores.readers.lock().await.clear();
                self.followers.clear().await;
            }
            tokio::select! {
                _ = changes.changed() => {}
                Some(()) = running.next() => while let Some(Some(())) = running.next().now_or_never() {},
            }
        }
    }

    /// Returns this broker's replicas of restored topics that lack records.
    pub(super) fn unrestored(&self) -> Vec<Unrestored> {
        let image = self.cluster.image();
        let view = self.partitions.view();
        let mut unrestored = Vec::new();
        for (topic, _) in rows::topics(&image) {
            let states = image.topic_by_id(&topic.0).into_iter().flat_map(|topic| topic.iter());
            for (partition, state) in states {
                let hosted = view.by_id(&topic.0).and_then(|topic| topic.partition(partition).ok());
                let is_restored = hosted.is_some_and(|replica| replica.is_restored());
                if state.replicas.contains(&self.cluster.node_id) && !is_restored {
                    let progress = self.restores.progress.lock().get(&(topic, partition)).cloned();
                    let Progress { remaining_bytes, error, lost, may_skip, is_stalled, .. } =
                        progress.unwrap_or_default();
                    unrestored.push(Unrestored {
                        topic,
                        partition,
                        remaining_bytes,
                        error,
                        lost,
                        may_skip,
                        is_stalled,
                    });
                }
            }
        }
        unrestored
    }

    /// Checks that new replicas of these sizes fit next to those that are being restored. Blocks.
    pub(super) fn check_space(&self, replica_bytes: &[u64]) -> Result<(), SpaceError> {
        let progress = self.restores.progress.lock().clone();
        let remaining = |it: &Partition| progress.get(&key(it)).and_then(|it| it.remaining_bytes);
        let reserve_percent = self.settings.min_free_disk_percent;
        self.partitions.check_space(replica_bytes, |it| remaining(it).unwrap_or(0), reserve_percent)
    }

    async fn restore(self: &Arc<Self>, partition: Arc<Partition>) {
        let topic_id = partition.topic_id;
        let mut backoff = Backoff::new(self.settings.tick(), MAX_BACKOFF);
        while partition.is_restoring() {
            if partition.was_followed() {
                self.follow(&partition).await;
                continue;
            }
            // The published image may be older than the one that opened the replica.
            let image = self.blocking(|archiver| archiver.partitions.applied_image()).await;
            let Some(image) = image else { return };
            let row = rows::get(&image, &rows::topic_key(TopicId(topic_id)));
            let restored = async {
                // Without a row, any restore has ended, and a follower can copy from its leader.
                if let Some(row) = &row {
                    self.copy(&partition, row, &image).await?;
                } else {
                    self.prepare_leader(&partition, &image).await?;
                }
                self.finish(&partition).await
            };
            if let Err(error) = restored.await
                && partition.is_restoring()
            {
                let message = format!("cannot restore {partition}: {error}");
                self.record_error(&message);
                let may_skip = row.is_some_and(|row| self.may_skip(&row, &image));
                let stall_timeout = self.settings.stall_timeout();
                self.update(&partition, |it| it.fail(message, &error, may_skip, stall_timeout));
                match error {
                    CopyError::Lost(lost) => self.report_lost(&partition, lost.range).await,
                    _ => tokio::time::sleep(backoff.next_delay()).await,
                }
            }
        }
        self.restores.progress.lock().remove(&key(&partition));
    }

    /// Returns whether the topic's restore may skip lost records. A recovery follows the current config.
    fn may_skip(&self, row: &TopicRow, image: &MetadataImage) -> bool {
        if row.restore == RECOVERY {
            return self.settings.recovery_target.allows_partial;
        }
        restore_of(row, image).is_some_and(|restore| restore.request.target.allows_partial)
    }

    /// Reports a range until the controller skips it, or it is time to look for a repaired object. The
    /// report ends first, so that no range is skipped while this replica is copying it.
    async fn report_lost(&self, partition: &Partition, range: LostRange) {
        let row_key = rows::topic_key(TopicId(partition.topic_id));
        let is_decided = |image: &MetadataImage| {
            rows::get::<TopicRow>(image, &row_key).is_none_or(|row| row.skipped.contains(&range))
        };
        for (report, duration) in
            [(Some(range.clone()), MAX_BACKOFF), (None, self.settings.commit_hold)]
        {
            self.update(partition, |progress| progress.lost = report);
            timeout(duration, self.cluster.image.wait_for_applied(is_decided)).await.ok();
        }
    }

    /// Ends the restore of a replica together with all others that are waiting, because the cost grows
    /// with the broker's number of partitions. After another replica's error, it is still restoring.
    async fn finish(self: &Arc<Self>, partition: &Arc<Partition>) -> Result<(), CopyError> {
        self.restores.copied.lock().push(Arc::clone(partition));
        let _finishing = self.restores.finishing.lock().await;
        if partition.is_restored() {
            return Ok(());
        }
        let copied = std::mem::take(&mut *self.restores.copied.lock());
        if copied.is_empty() {
            return Ok(());
        }
        let partitions = Arc::clone(&self.partitions);
        self.write(move || Ok(partitions.finish_restore(&copied)?)).await
    }

    async fn copy(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        row: &TopicRow,
        image: &MetadataImage,
    ) -> Result<(), CopyError> {
        let reader = self.reader(row).await?;
        let point = Arc::clone(reader.point());
        // Every archive numbers its points from 1.
        if restore_of(row, image).is_some_and(|restore| restore.status.point != Some(point.id)) {
            return Err(CopyError::OtherSource(self.stores.get(row.source)?.url().to_owned()));
        }
        let topic = point.topics.get(&row.source_topic);
        // A partition may have been added since.
        let Some((topic, entry)) = topic.zip(point.entry(row.source_topic, partition.index)) else {
            return Ok(());
        };
        let first = if row.is_attached { entry.chunks_end } else { entry.start };
        if partition.offloaded().end > first {
            // The replica has served since, and has moved its log start.
            return Ok(());
        }
        let left = (entry.end - partition.end_offset().max(first)).max(0) as f64;
        let share = left / (entry.end - first).max(1) as f64;
        let remaining = (bytes_to_copy(entry, row.is_attached) as f64 * share) as u64;
        self.update(partition, |progress| progress.remaining_bytes = Some(remaining));
        let _slot = self.restores.slots.acquire().await;

        let now_ms = || self.cluster.clock.now_ms();
        if first > entry.start && partition.end_offset() < first {
            let bucket = self.stores.get(row.source)?;
            let prefix = archived_prefix(bucket, &entry.for_restored(), now_ms()).await?;
            let replica = Arc::clone(partition);
            let now_ms = now_ms();
            self.write(move || Ok(replica.resume_after(None, prefix, now_ms)?)).await?;
        }
        let start = entry.start;
        for lost in row.skipped.iter().filter(|lost| lost.partition == partition.index) {
            self.copy_until(partition, &reader, row, start..lost.start).await?;
            let replica = Arc::clone(partition);
            let lost = lost.start..lost.end;
            let now_ms = now_ms();
            self.write(move || replica.skip_lost(lost, start, now_ms)).await?;
        }
        self.copy_until(partition, &reader, row, start..entry.end).await?;
        let replica = Arc::clone(partition);
        let now_ms = now_ms();
        let leader_epoch = topic.leader_epoch;
        let time_ms = point.id.time_ms;
        self.write(move || replica.end_restored_log(start, leader_epoch, time_ms, now_ms)).await
    }

    /// Continues the log, which has the start offset `offsets.start`, to the end of `offsets`.
    async fn copy_until(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        reader: &PointReader,
        row: &TopicRow,
        offsets: Range<i64>,
    ) -> Result<(), CopyError> {
        let position = || partition.end_offset().max(offsets.start);
        let skipped = row.skipped.iter().filter(|lost| lost.partition == partition.index);
        let last_loss = skipped.map(|lost| lost.start).filter(|start| *start < offsets.end).max();
        let mut pieces = None;
        while position() < offsets.end {
            let read = || reader.read(row.source_topic, partition.index, position());
            let (batches, bytes) = match pieces.get_or_insert_with(read).try_next().await {
                Ok(Some(piece)) => (piece.batches, piece.bytes),
                Ok(None) => break,
                Err(error) if error.is_loss() => {
                    let lost = reader.lost_at(row.source_topic, partition.index, position());
                    let lost = lost.await?.ok_or(error)?;
                    let Some(batches) = self.read_from_replicas(partition, &lost.offsets).await
                    else {
                        let lost = LostRecords::new(&partition.topic, partition.index, lost);
                        return Err(Box::new(lost).into());
                    };
                    pieces = None;
                    let bytes = batches.iter().map(|batch| batch.bytes().len() as u64).sum();
                    (batches, bytes)
                }
                Err(error) => return Err(error.into()),
            };
            let replica = Arc::clone(partition);
            let start = offsets.start;
            let reserve_percent = self.settings.min_free_disk_percent;
            let now_ms = self.cluster.clock.now_ms();
            self.write(move || {
                replica.check_space(bytes, reserve_percent)?;
                replica.append_restored(batches, start, last_loss, now_ms)
            })
            .await?;
            self.update(partition, |progress| {
                progress.remaining_bytes =
                    progress.remaining_bytes.map(|it| it.saturating_sub(bytes));
                progress.error = None;
                progress.inaccessible_since = None;
            });
        }
        Ok(())
    }

    /// Returns the first batches of `offsets` from a replica that copied them before their object was lost.
    async fn read_from_replicas(
        &self,
        partition: &Partition,
        offsets: &Range<i64>,
    ) -> Option<Vec<Batch>> {
        let cluster = &self.cluster;
        let image = cluster.image();
        let state = image.topic_by_id(&partition.topic_id)?.partition(partition.index)?;
        for &broker in state.replicas.iter() {
            if broker == cluster.node_id || image.broker(broker).is_none_or(|it| it.fenced) {
                continue;
            }
            let fetch =
                fetch_copy(&cluster.peers, cluster.node_id, broker, partition, offsets.start);
            let Ok(bytes) = fetch.await else { continue };
            let copies: Vec<_> = batches(bytes)
                .map_while(Result::ok)
                .take_while(|it| it.header().base_offset < offsets.end && it.verify_crc().is_ok())
                .collect();
            if !copies.is_empty() {
                return Some(copies);
            }
        }
        None
    }

    pub(super) async fn write(
        self: &Arc<Self>,
        work: impl FnOnce() -> Result<(), RestoreError> + Send + 'static,
    ) -> Result<(), CopyError> {
        Ok(self.blocking(|_| work()).await.ok_or(CopyError::Stopping)??)
    }

    async fn reader(&self, row: &TopicRow) -> Result<Arc<PointReader>, CopyError> {
        let mut readers = self.restores.readers.lock().await;
        if let Some(shared) = readers.get(&(row.source, row.point)).filter(|it| !it.needs_reload())
        {
            return Ok(Arc::clone(&shared.reader));
        }
        let bucket = self.stores.get(row.source)?;
        let point = Arc::new(bucket.point(row.point).await?);
        let reader = Arc::new(PointReader::new(bucket, point).await?);
        let shared = SharedReader { reader: Arc::clone(&reader), loaded_at: Instant::now() };
        readers.insert((row.source, row.point), shared);
        Ok(reader)
    }

    fn update(&self, partition: &Partition, change: impl FnOnce(&mut Progress)) {
        change(self.restores.progress.lock().entry(key(partition)).or_default());
    }
}

fn restore_of(topic: &TopicRow, image: &MetadataImage) -> Option<RestoreRow> {
    rows::get(image, &rows::restore_key(&topic.restore))
}

fn key(partition: &Partition) -> (TopicId, i32) {
    (TopicId(partition.topic_id), partition.index)
}
