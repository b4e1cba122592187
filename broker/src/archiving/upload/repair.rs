//! Uploads the records of damaged objects again, from the leader's log.
//!
//! A chunk is written under its old key if it comes out the same, which also repairs the
//! earlier points and backups. Otherwise, new objects replace the damaged one from this point on.

use std::sync::Arc;

use archive::{Chunk, Key, Object, Page, TopicId};
use planted_bugs::planted;

use super::source::Cursor;
use super::{Upload, UploadError, Uploader};

impl Uploader<'_> {
    /// Repairs the partition's damaged objects. A failure does not keep new records from being uploaded.
    pub(super) async fn repair(&self, upload: &mut Upload) {
        planted!(ArchiveNotRepaired, return);
        let own = (TopicId(upload.partition.topic_id), upload.partition.index);
        for object in self.damaged {
            let repaired = match object {
                Object::Tail(tail) => {
                    upload.discard_tail_with(&tail.key);
                    Ok(())
                }
                Object::Chunk { topic, partition, chunk } if (*topic, *partition) == own => {
                    self.repair_chunk(upload, chunk).await
                }
                Object::Page { topic, partition, page } if (*topic, *partition) == own => {
                    self.repair_page(upload, page).await
                }
                _ => Ok(()),
            };
            if let Err(error) = repaired {
                self.archiver.record_error(&error);
            }
        }
    }

    async fn repair_chunk(&self, upload: &mut Upload, damaged: &Chunk) -> Result<(), UploadError> {
        if let Some(rewrite) = &upload.entry.rewrite
            && rewrite.chunks.find(self.bucket, damaged).await?.is_some()
        {
            upload.entry.rewrite = None;
        }
        let Some(old) = upload.entry.chunks.find(self.bucket, damaged).await? else {
            return Ok(());
        };
        if !upload.has_offsets(old.start, old.end) || !self.admit(old.bytes).await {
            return Ok(());
        }
        let Some(_permit) = self.reserve(old.bytes).await else { return Ok(()) };
        let mut cursor = self.cursor(upload, old.start, old.end).await?;
        let source = Arc::clone(&upload.source);
        let sequence = self.sequence;
        let now_ms = self.time_ms;
        let read =
            self.archiver.blocking(move |_| source.chunk(&mut cursor, u64::MAX, sequence, now_ms));
        let (new, parts) = read.await.ok_or(UploadError::Stopping)??;
        // Only the last chunk's producer state is needed.
        let is_same = old.describes(&new)
            && (new.producer_bytes == old.producer_bytes || old.end < upload.entry.chunks_end);
        // A retention lock rejects the write.
        if is_same && self.bucket.put(&old.key, parts.clone()).await.is_ok() {
            upload.repaired.push(old.key.clone());
        } else if upload.is_compacted() {
            upload.entry.needs_rewrite = true;
        } else {
            self.bucket.put(&new.key, parts).await?;
            upload.entry.chunks.replace_chunk(self.bucket, self.sequence, new).await?;
        }
        tracing::info!(partition = %upload.partition, object = %old.key, "repairing the archive");
        Ok(())
    }

    async fn repair_page(&self, upload: &mut Upload, damaged: &Page) -> Result<(), UploadError> {
        upload.entry.rewrite.take_if(|rewrite| rewrite.chunks.page(&damaged.key).is_some());
        // An earlier round may have replaced a part of it.
        let Some(page) = upload.entry.chunks.page(&damaged.key).cloned() else { return Ok(()) };
        if !upload.has_offsets(page.start(), page.end) {
            return Ok(());
        }
        tracing::info!(partition = %upload.partition, object = %page.key, "repairing the archive");
        if upload.is_compacted() {
            upload.entry.needs_rewrite = true;
            return Ok(());
        }
        let cursor = self.cursor(upload, page.start(), page.end).await?;
        let (chunks, written) = self.write_chunks(upload, cursor, page.bytes).await;
        upload.entry.chunks.replace_page(self.bucket, self.sequence, &page.key, &chunks).await?;
        written
    }

    /// Returns a cursor for the offsets from `start` to `end` that are still retained.
    async fn cursor(&self, upload: &Upload, start: i64, end: i64) -> Result<Cursor, UploadError> {
        let offset = start.max(upload.entry.start);
        let producers = self.producers_at(upload, offset).await?;
        Ok(Cursor { offset, end, producers, rejects_gaps: false })
    }
}

impl Upload {
    /// Returns whether the log has the retained offsets from `start` to `end`, and they are stable.
    fn has_offsets(&self, start: i64, end: i64) -> bool {
        let start = start.max(self.entry.start);
        (self.source.log.segments.first_offset()..end).contains(&start)
            && end <= self.source.cut.stable
    }

    /// Drops the partition's part of the tails, if the one with this key may be among them.
    fn discard_tail_with(&mut self, damaged: &Key) {
        let sequence = damaged.sequence().unwrap_or(0);
        if let Some(span) = self.entry.tail.filter(|it| (it.since..=it.until).contains(&sequence))
            && self.entry.chunks_end >= self.source.log.segments.first_offset()
        {
            self.new_bytes += span.bytes;
            self.entry.discard_tail();
        }
    }
}
