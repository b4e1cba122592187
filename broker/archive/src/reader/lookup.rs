//! Examines a single offset of a restore point.

use std::ops::Range;

use super::{Piece, PointReader, read_block};
use crate::{ArchiveError, Block, Entry, Key, TopicId};

/// Offsets that cannot be read because of one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreadable {
    pub offsets: Range<i64>,
    pub cause: ArchiveError,
}

impl PointReader {
    /// Returns the timestamp of a partition's first batch of records, if its first block has one.
    ///
    /// # Errors
    /// As [`crate::Bucket::read`].
    pub async fn first_timestamp(
        &self,
        topic: TopicId,
        partition: i32,
    ) -> Result<Option<i64>, ArchiveError> {
        let entry = self.point.entry(topic, partition).filter(|entry| entry.start < entry.end);
        let Some(entry) = entry else { return Ok(None) };
        let piece = self.piece_at((topic, partition), entry, entry.start).await;
        let batches = piece.map_err(|unreadable| unreadable.cause)?.batches;
        let first = batches.iter().find(|batch| batch.header().record_count > 0);
        Ok(first.map(|batch| batch.header().max_timestamp))
    }

    /// Returns the offsets from `offset` whose object is missing or corrupt, or `None` if the records
    /// at `offset` exist.
    ///
    /// # Errors
    /// If the store fails, or no longer retains the point. All its objects may then seem to be lost.
    pub async fn lost_at(
        &self,
        topic: TopicId,
        partition: i32,
        offset: i64,
    ) -> Result<Option<Unreadable>, ArchiveError> {
        let entry = self.point.entry(topic, partition).filter(|entry| offset < entry.end);
        let Some(entry) = entry else { return Ok(None) };
        let unreadable = self.piece_at((topic, partition), entry, offset).await.err();
        let Some(lost) = unreadable.filter(|it| it.cause.is_loss()) else { return Ok(None) };
        let sequence = self.point.id.sequence;
        let is_retained = match self.bucket.head_after(&self.point).await? {
            Some(head) => head.point.retains(sequence),
            None => self.bucket.has_reached(sequence).await?,
        };
        if !is_retained {
            return Err(ArchiveError::PointGone { url: self.bucket.url().to_owned(), sequence });
        }
        Ok(Some(lost))
    }

    async fn piece_at(
        &self,
        partition: (TopicId, i32),
        entry: &Entry,
        offset: i64,
    ) -> Result<Piece, Unreadable> {
        let (key, block) = self.locate(partition, entry, offset).await?;
        let piece = read_block(self.bucket.clone(), key, block, offset).await;
        piece.map_err(|cause| Unreadable { offsets: offset..block.end, cause })
    }

    async fn locate(
        &self,
        (topic, partition): (TopicId, i32),
        entry: &Entry,
        offset: i64,
    ) -> Result<(Key, Block), Unreadable> {
        let until = |end: i64| move |cause| Unreadable { offsets: offset..end, cause };
        let is_after = |block: &Block| block.end > offset;
        let mut next = None;
        if let Some(page) = entry.chunks.pages_from(offset).first() {
            let chunks = page.load(&self.bucket).await.map_err(until(page.end))?;
            if let Some(chunk) = chunks.into_iter().find(|chunk| chunk.end > offset) {
                let index = chunk.index(&self.bucket).await.map_err(until(chunk.end))?;
                next = index.blocks.into_iter().find(is_after).map(|block| (chunk.key, block));
            }
        } else if let Some(blocks) = self.tail_blocks.get(&(topic, partition)) {
            let found = blocks.iter().find(|(_, block)| is_after(block));
            next = found.map(|(at, block)| (self.point.tails[*at].key.clone(), *block));
        }
        let end = match next {
            Some((key, block)) if block.start <= offset => return Ok((key, block)),
            Some((_, block)) => block.start,
            None => entry.end,
        };
        // Without their indexes, any of these tails may have the offset, so prefer one that still exists.
        let tails = entry.tail.into_iter().flat_map(|it| self.damaged.range(it.since..=it.until));
        let damage = tails.map(|(_, error)| error).min_by_key(|error| error.is_loss());
        let name = self.point.topics.get(&topic).map_or("", |topic| &topic.name);
        let point = self.point.id.sequence;
        let partition = format!("{name}-{partition}");
        Err(until(end)(damage.cloned().unwrap_or(ArchiveError::Gap { point, partition, offset })))
    }
}
