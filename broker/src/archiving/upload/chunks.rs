//! Brings a partition's chunks up to date.

use std::collections::HashSet;
use std::sync::Arc;

use archive::{Chunk, ChunkBuilder, Retention, Rewrite};
use bytes::Bytes;
use storage::producers::Producers;

use super::plan::{Action, LogState};
use super::source::Cursor;
use super::{Upload, UploadError, Uploader};

impl Uploader<'_> {
    pub(super) async fn update_chunks(&self, upload: &mut Upload) {
        if upload.error.is_none() {
            upload.error = self.try_update_chunks(upload).await.err();
        }
    }

    async fn try_update_chunks(&self, upload: &mut Upload) -> Result<(), UploadError> {
        self.align(upload).await?;
        let topic = upload.partition.settings();
        let tombstone_ms = topic.compaction.map(|rules| rules.delete_retention_ms);
        // A tiered topic cannot be rewritten, because its log lacks the older records.
        let earlier_ms = if topic.tiering.is_none() { upload.entry.tombstone_ms } else { None };
        upload.entry.tombstone_ms = earlier_ms.into_iter().chain(tombstone_ms).min();
        self.repair(upload).await;
        let state = self.log_state(upload);
        if state.tombstone_ms.is_none() {
            upload.entry.rewrite = None;
            upload.entry.needs_rewrite = false;
        }
        match state.action(&upload.entry) {
            Action::Keep => {}
            Action::Rewrite => self.rewrite(upload).await?,
            Action::Append => match self.append(upload, &state).await {
                Err(UploadError::Compacted) => self.rewrite(upload).await?,
                appended => appended?,
            },
        }
        if upload.entry.chunks_end >= state.stable {
            upload.entry.chunked_ms = self.time_ms - self.time_error_ms;
            if !upload.entry.needs_rewrite && upload.entry.rewrite.is_none() {
                upload.entry.tombstone_ms = tombstone_ms;
            }
        }
        self.expire(upload, &state).await
    }

    pub(super) fn log_state(&self, upload: &Upload) -> LogState {
        let topic = upload.partition.settings();
        let log = &upload.source.log;
        LogState {
            // A tombstone can expire until the log is opened.
            now_ms: self.time_ms + self.time_error_ms,
            stable: upload.source.cut.stable,
            unchunked_bytes: upload.new_bytes + upload.entry.tail.map_or(0, |tail| tail.bytes),
            log_bytes: log.size,
            closed_end: topic.tiering.map(|_| log.active_base_offset),
            tombstone_ms: upload.entry.tombstone_ms,
            compacted_to: log.superseded_by,
            chunk_bytes: self.archiver.settings.chunk_bytes,
            chunk_ms: self.archiver.settings.chunk_ms,
        }
    }

    /// Makes the entry a prefix of the leader's log, from its log start.
    async fn align(&self, upload: &mut Upload) -> Result<(), UploadError> {
        let cut = upload.source.cut;
        let log = &upload.source.log;
        let mut entry = upload.entry.clone();
        let local_start = log.segments.first_offset();
        if entry.is_foreign {
            entry
                .truncate_to_local_start(self.bucket, self.sequence, &log.epochs, local_start)
                .await?;
        }
        let had_records = entry.end > entry.start;
        let matched = entry.truncate_to_match(self.bucket, self.sequence, &log.epochs, cut.end);
        let has_diverged = match matched.await {
            Err(error) if error.is_damage() => {
                entry
                    .truncate_to_local_start(self.bucket, self.sequence, &log.epochs, local_start)
                    .await?;
                true
            }
            matched => matched?,
        };
        entry.advance_start(self.bucket, self.sequence, cut.start).await?;
        let lost = entry.chunks_end..local_start;
        if !lost.is_empty() && lost.end <= entry.truncated_from {
            // This replica removed its records when the archive still had them.
            let mut builder = ChunkBuilder::default();
            builder.push(upload.source.gap(lost.clone())?);
            let epochs = log.epochs.clone();
            let (chunk, parts) =
                builder.finish(self.sequence, Vec::new(), epochs, Bytes::new(), self.time_ms);
            self.bucket.put(&chunk.key, parts).await?;
            entry.append_chunks(self.bucket, self.sequence, vec![chunk], &log.epochs).await?;
            tracing::error!(partition = %upload.partition, ?lost, "unclean elections have lost these offsets");
        } else if has_diverged {
            tracing::warn!(
                partition = %upload.partition, archived_end = upload.entry.end, end = entry.end,
                "the leader lacks archived records; the previous restore point becomes a backup"
            );
        }
        if entry.end == entry.start {
            entry.last_epoch = cut.leader_epoch;
        }
        upload.entry = entry;
        upload.has_truncated = has_diverged && had_records;
        Ok(())
    }

    async fn append(&self, upload: &mut Upload, state: &LogState) -> Result<(), UploadError> {
        if !self.may_continue() {
            return Ok(());
        }
        let cursor = Cursor {
            offset: upload.entry.chunks_end,
            end: state.stable,
            producers: self.producers_at(upload, upload.entry.chunks_end).await?,
            rejects_gaps: state.may_expire_tombstones(&upload.entry),
        };
        let (chunks, written) = self.write_chunks(upload, cursor, state.unchunked_bytes).await;
        let epochs = &upload.source.log.epochs;
        upload.entry.append_chunks(self.bucket, self.sequence, chunks, epochs).await?;
        written
    }

    /// Returns the state of the producers that the leader still knows, at the end of a chunk.
    ///
    /// If that chunk is damaged, the leader's own state replaces it. Each chunk inherits its state from
    /// the previous one, so all later chunks would otherwise lack the idle producers.
    pub(super) async fn producers_at(
        &self,
        upload: &Upload,
        offset: i64,
    ) -> Result<Option<Producers>, UploadError> {
        // A compacted topic cannot be tiered, so no follower starts from its chunks.
        if upload.is_compacted() {
            return Ok(None);
        }
        let mut producers = match upload.entry.producers_at(self.bucket, offset).await {
            Ok(Some(snapshot)) => Producers::from_snapshot(&snapshot, self.time_ms),
            Ok(None) => Some(Producers::default()),
            Err(error) if error.is_damage() => {
                self.archiver.record_error(&error);
                None
            }
            Err(error) => return Err(error.into()),
        }
        .unwrap_or_else(|| upload.partition.producers_before(offset));
        let active = upload.partition.producers();
        let active: HashSet<i64> = active.iter().map(|it| it.producer_id).collect();
        producers.retain(|id| active.contains(&id));
        Ok(Some(producers))
    }

    /// Continues to copy the whole compacted log, and replaces the chunks once that is complete.
    async fn rewrite(&self, upload: &mut Upload) -> Result<(), UploadError> {
        let source = Arc::clone(&upload.source);
        let log_version = (self.archiver.cluster.broker_epoch.load(), source.log.version);
        let start = upload.entry.start;
        let is_valid =
            |it: &Rewrite| it.log_version == log_version && it.chunks.end() > Some(start);
        let rewrite = upload.entry.rewrite.take().filter(is_valid);
        let mut chunks = rewrite.map_or_default(|rewrite| rewrite.chunks);
        let offset = chunks.end().unwrap_or(start);
        let cursor =
            Cursor { offset, end: source.cut.stable, producers: None, rejects_gaps: false };
        let (new, mut written) = self.write_chunks(upload, cursor, source.log.size).await;
        if let Err(error) = chunks.append(self.bucket, self.sequence, new).await {
            written = Err(error.into());
        }
        let mut pause = None;
        if chunks.end().unwrap_or(start) >= source.cut.stable {
            upload.entry.replace_chunks(chunks, &source.log.epochs, self.time_ms);
        } else {
            upload.entry.rewrite = Some(Rewrite { log_version, chunks });
            pause = Some(self.archiver.settings.upload_timeout() * 2);
        }
        // If the store fails, compaction must continue to free disk space. A read fails if compaction
        // has replaced its segment, which would recur without a pause.
        let can_finish = match written {
            Ok(()) => true,
            Err(UploadError::Read(_)) => upload.partition.log_version() != source.log.version,
            Err(_) => false,
        };
        upload.partition.set_compaction_pause(if can_finish { pause } else { None });
        written
    }

    /// Uploads chunks until the cursor's end or the end of the phase. Returns those before
    /// the first error.
    pub(super) async fn write_chunks(
        &self,
        upload: &mut Upload,
        mut cursor: Cursor,
        mut estimated_bytes: u64,
    ) -> (Vec<Chunk>, Result<(), UploadError>) {
        let mut puts = Vec::new();
        let mut result = Ok(());
        let max_bytes = self.archiver.settings.chunk_bytes;
        while cursor.offset < cursor.end && self.admit(estimated_bytes.min(max_bytes)).await {
            let Some(permit) = self.reserve(estimated_bytes).await else { break };
            upload.has_read = true;
            let source = Arc::clone(&upload.source);
            let sequence = self.sequence;
            let now_ms = self.time_ms;
            let read = self.archiver.blocking(move |_| {
                source.chunk(&mut cursor, max_bytes, sequence, now_ms).map(|built| (built, cursor))
            });
            match read.await.unwrap_or(Err(UploadError::Stopping)) {
                Ok(((chunk, parts), next)) => {
                    cursor = next;
                    // After a truncation of the entry, more is left than was estimated.
                    estimated_bytes = estimated_bytes.checked_sub(chunk.bytes).unwrap_or(u64::MAX);
                    puts.push((self.start_put(chunk.key.clone(), parts, permit), chunk));
                }
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        let mut chunks = Vec::new();
        for (put, chunk) in puts {
            if let Err(error) = put.finish().await {
                return (chunks, Err(error));
            }
            chunks.push(chunk);
        }
        (chunks, result)
    }

    /// Copies attached chunks into this cluster's archive.
    pub(super) async fn adopt(&self, upload: &mut Upload) {
        let chunks = &mut upload.entry.chunks;
        while upload.error.is_none() && chunks.has_attached() && self.admit(0).await {
            let Some(_permit) = self.reserve(u64::MAX).await else { break };
            let adopted = chunks.adopt(self.bucket, self.sequence, |bytes| self.admit(bytes)).await;
            upload.error = adopted.err().map(UploadError::from);
        }
    }

    /// Applies a tiered topic's retention. Its chunks are removed once a later cut has the new log start.
    async fn expire(&self, upload: &Upload, state: &LogState) -> Result<(), UploadError> {
        let topic = upload.partition.settings();
        if !self.applies_retention || topic.tiering.is_none() || !topic.log.delete {
            return Ok(());
        }
        let max_age_ms = topic.log.retention_ms;
        let max_bytes = topic.log.retention_bytes;
        // Chunks of this round would be counted twice.
        let later_bytes = if upload.has_read { 0 } else { state.unchunked_bytes };
        let retention = Retention { max_age_ms, max_bytes };
        // No single clock that is ahead expires records.
        let now_ms = self.confirmed_time_ms.min(self.archiver.cluster.clock.now_ms());
        let chunks = &upload.entry.chunks;
        if let Some(end) = chunks.expired_end(self.bucket, retention, later_bytes, now_ms).await? {
            upload.partition.expire_before(end, upload.source.cut.leader_epoch);
        }
        Ok(())
    }
}
