//! Lets a follower start after the archived records, so that it copies only the recent ones.

use std::sync::Arc;

use archive::{ArchiveError, Bucket, Entry, TopicId};
use futures_util::{StreamExt, stream};
use planted_bugs::planted;
use storage::epochs::EpochStart;
use storage::log::ArchivedPrefix;
use storage::producers::Producers;

use super::Archiver;
use crate::partition::ResumeRequest;

const CONCURRENT_PARTITIONS: usize = 16;

impl Archiver {
    /// Serves the fetchers' requests. They repeat a request that has had no effect.
    pub(super) async fn resume_followers(self: &Arc<Self>) {
        let Some(bucket) = &self.stores.own else { return };
        loop {
            let requests = self.partitions.resumes.take().await;
            // The leader may have removed its segments after a point that is unknown here.
            if let Err(error) = self.point_after(self.newest.get().id.sequence).await {
                self.record_error(&error);
                tokio::time::sleep(self.settings.tick()).await;
                continue;
            }
            let resumes: Vec<_> = requests.into_iter().map(|it| self.resume(bucket, it)).collect();
            stream::iter(resumes).buffer_unordered(CONCURRENT_PARTITIONS).count().await;
        }
    }

    async fn resume(self: &Arc<Self>, bucket: &Bucket, request: ResumeRequest) {
        let ResumeRequest { partition, position, leader_log_start } = request;
        let point = self.newest.get();
        let entry = point.entry(TopicId(partition.topic_id), partition.index);
        let is_useful = |entry: &&Entry| entry.chunks_end > position.offset.max(leader_log_start);
        let Some(entry) = entry.filter(is_useful) else { return };
        let now_ms = self.cluster.clock.now_ms();
        let prefix = match self.readable_prefix(bucket, entry, now_ms).await {
            Ok(prefix) => ArchivedPrefix { start_offset: leader_log_start.max(0), ..prefix },
            Err(error) => return self.record_error(&error),
        };
        let resumed =
            self.blocking(move |_| partition.resume_after(Some(&position), prefix, now_ms));
        if let Some(Err(error)) = resumed.await {
            self.record_error(&error);
        }
    }

    /// Like [`archived_prefix`], but a damaged last chunk does not keep the replica from starting. It then
    /// knows only the last leader epoch, and learns each producer's state from its next batch.
    pub(super) async fn readable_prefix(
        &self,
        bucket: &Bucket,
        entry: &Entry,
        now_ms: i64,
    ) -> Result<ArchivedPrefix, ArchiveError> {
        match archived_prefix(bucket, entry, now_ms).await {
            Err(error) if error.is_damage() && !error.is_transient() => {
                // Objects are missing too if their point has expired, or their volume is not mounted.
                let newest =
                    bucket.newest_after(self.newest.get().id.sequence.saturating_sub(1)).await?;
                let mut entries =
                    newest.iter().flat_map(|it| it.topics.values()).flat_map(|it| &it.partitions);
                if !entries.any(|current| current.chunks == entry.chunks) {
                    return Err(error);
                }
                self.record_error(&error);
                let last =
                    EpochStart { epoch: entry.chunks_epoch, start_offset: entry.chunks_end - 1 };
                Ok(ArchivedPrefix {
                    start_offset: entry.start,
                    end_offset: entry.chunks_end,
                    epochs: if last.epoch < 0 { Vec::new() } else { vec![last] },
                    producers: Producers::default(),
                })
            }
            prefix => prefix,
        }
    }
}

/// Reads the state of a log at the end of the entry's chunks.
pub(super) async fn archived_prefix(
    bucket: &Bucket,
    entry: &Entry,
    now_ms: i64,
) -> Result<ArchivedPrefix, ArchiveError> {
    let mut prefix = ArchivedPrefix {
        start_offset: entry.start,
        end_offset: entry.chunks_end,
        epochs: Vec::new(),
        producers: Producers::default(),
    };
    let Some(last) = entry.chunks.last(bucket).await? else { return Ok(prefix) };
    let epochs = last.index(bucket).await?.epochs.into_iter();
    prefix.epochs =
        epochs.map(|it| EpochStart { epoch: it.epoch, start_offset: it.start_offset }).collect();
    planted!(ArchivedProducersIgnored, return Ok(prefix));
    if entry.has_producers {
        let producers = Producers::from_snapshot(&last.producers(bucket).await?, now_ms);
        prefix.producers =
            producers.ok_or_else(|| bucket.corrupt(&last.key, "its producer state is invalid"))?;
    }
    Ok(prefix)
}
