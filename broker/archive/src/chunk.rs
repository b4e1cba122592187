//! Chunks: consecutive batches of one partition, as the log has them.
//!
//! An object holds the batches, then the [`ChunkIndex`], then the producer state at its end. A chunk
//! ends at or below the last stable offset, so its index has the outcome of every transaction in it.

use std::ops::Range;

use bytes::Bytes;
use protocol::records::{RecordsError, batches};
use serde::{Deserialize, Serialize};

use crate::encoding::{checksum, encode};
use crate::{ArchiveError, Bucket, Key, Kind};

/// Verified, consecutive batches from a log.
#[derive(Debug, Clone)]
pub struct Run {
    pub bytes: Bytes,
    pub start: i64,
    pub end: i64,
    pub max_timestamp: i64,
    /// Whether compaction or an import has left offsets without records.
    pub has_gaps: bool,
}

impl Run {
    /// Verifies `bytes`, and drops a partial batch at their end. Returns `None` if no batch is whole.
    ///
    /// # Errors
    /// If a batch is corrupt.
    pub fn new(bytes: Bytes) -> Result<Option<Self>, RecordsError> {
        let mut start = None;
        let mut end = 0;
        let mut length = 0;
        let mut max_timestamp = -1;
        let mut has_gaps = false;
        for batch in batches(bytes.clone()) {
            let batch = batch?;
            batch.verify_crc()?;
            let header = batch.header();
            has_gaps |= header.record_count <= header.last_offset_delta
                || (start.is_some() && header.base_offset != end);
            if header.record_count > 0 {
                max_timestamp = max_timestamp.max(header.max_timestamp);
            }
            start.get_or_insert(header.base_offset);
            end = header.next_offset();
            length += header.size();
        }
        let bytes = bytes.slice(..length);
        Ok(start.map(|start| Self { bytes, start, end, max_timestamp, has_gaps }))
    }

    pub(crate) fn block_at(&self, position: u64) -> Block {
        Block {
            start: self.start,
            end: self.end,
            position,
            bytes: self.bytes.len() as u64,
            max_timestamp: self.max_timestamp,
            crc: checksum(&self.bytes),
        }
    }
}

/// The location of a [`Run`] in an object. It is the unit of reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub start: i64,
    pub end: i64,
    pub position: u64,
    pub bytes: u64,
    pub max_timestamp: i64,
    pub crc: u32,
}

impl Block {
    pub(crate) fn range(&self) -> Range<u64> {
        self.position..self.position.saturating_add(self.bytes)
    }
}

/// Returns the checksum that ties an object to its reference.
pub(crate) fn combined_crc<'a>(blocks: impl Iterator<Item = &'a Block>) -> u32 {
    checksum(&blocks.flat_map(|block| block.crc.to_be_bytes()).collect::<Vec<_>>())
}

/// An aborted transaction, from its first record to its marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Aborted {
    pub producer_id: i64,
    pub first_offset: i64,
    pub last_offset: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EpochStart {
    pub epoch: i32,
    pub start_offset: i64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkIndex {
    pub blocks: Vec<Block>,
    /// The aborted transactions that have records in the chunk.
    pub aborted: Vec<Aborted>,
    /// The leader epochs of the whole log, up to the chunk's end.
    pub epochs: Vec<EpochStart>,
}

/// A reference to a chunk.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    pub key: Key,
    pub start: i64,
    /// Below the end of the object's batches if an unclean election has discarded the others.
    pub end: i64,
    /// The size of the batches.
    pub bytes: u64,
    pub index_bytes: u64,
    pub producer_bytes: u64,
    /// The largest timestamp or, if no record has one, the time of the upload.
    pub max_timestamp: i64,
    /// The checksum of the blocks' checksums. Release 0.3.0 does not write it.
    #[serde(default)]
    pub crc: Option<u32>,
}

impl Chunk {
    /// Returns whether this reference also locates the batches and the index in the object of `other`,
    /// and the batches are the same. Without a checksum, they may be a restored topic's, which differ only
    /// in their producer ids.
    pub fn describes(&self, other: &Self) -> bool {
        let layout = |chunk: &Self| (chunk.start, chunk.end, chunk.bytes, chunk.index_bytes);
        layout(self) == layout(other) && self.crc.is_some() && self.crc == other.crc
    }

    /// Reads the index, without the blocks after [`Chunk::end`].
    ///
    /// # Errors
    /// As [`Bucket::read`].
    pub async fn index(&self, bucket: &Bucket) -> Result<ChunkIndex, ArchiveError> {
        let mut index: ChunkIndex = bucket.read(&self.key, Some(self.index_range())).await?;
        if self.crc.is_some_and(|crc| crc != combined_crc(index.blocks.iter())) {
            return Err(bucket.corrupt(&self.key, "it has the content of another chunk"));
        }
        index.blocks.retain(|block| block.start < self.end);
        index.epochs.retain(|epoch| epoch.start_offset < self.end);
        if let Some(last) = index.blocks.last_mut() {
            last.end = last.end.min(self.end);
        }
        Ok(index)
    }

    pub(crate) fn index_range(&self) -> Range<u64> {
        self.bytes..self.bytes.saturating_add(self.index_bytes)
    }

    /// Reads the producer snapshot, which has its own checksum.
    ///
    /// # Errors
    /// As [`Bucket::read`].
    pub async fn producers(&self, bucket: &Bucket) -> Result<Bytes, ArchiveError> {
        let start = self.index_range().end;
        bucket.get(&self.key, Some(start..start.saturating_add(self.producer_bytes))).await
    }

    /// Verifies the chunk, and copies it to a new object for point `sequence`.
    pub(crate) async fn copy(&self, bucket: &Bucket, sequence: u64) -> Result<Self, ArchiveError> {
        let content = bucket.verified_content(&self.key, &self.index(bucket).await?.blocks).await?;
        let key = Key::unique(sequence, Kind::Chunk);
        bucket.put(&key, vec![content]).await?;
        Ok(Self { key, ..self.clone() })
    }
}

impl Bucket {
    /// Reads a whole chunk or tail, and verifies its `blocks`.
    pub(crate) async fn verified_content(
        &self,
        key: &Key,
        blocks: &[Block],
    ) -> Result<Bytes, ArchiveError> {
        let content = self.get(key, None).await?;
        for block in blocks {
            let range = block.range();
            let bytes = content.get(range.start as usize..range.end as usize).unwrap_or_default();
            self.check_block(key, block, bytes)?;
        }
        Ok(content)
    }
}

/// Collects the runs of a chunk.
#[derive(Debug, Default)]
pub struct ChunkBuilder {
    parts: Vec<Bytes>,
    blocks: Vec<Block>,
    bytes: u64,
}

impl ChunkBuilder {
    pub fn push(&mut self, run: Run) {
        self.blocks.push(run.block_at(self.bytes));
        self.bytes += run.bytes.len() as u64;
        self.parts.push(run.bytes);
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the reference and the content of a chunk for point `sequence`.
    pub fn finish(
        self,
        sequence: u64,
        aborted: Vec<Aborted>,
        mut epochs: Vec<EpochStart>,
        producers: Bytes,
        now_ms: i64,
    ) -> (Chunk, Vec<Bytes>) {
        let Self { mut parts, blocks, bytes } = self;
        let start = blocks.first().map_or(0, |block| block.start);
        let end = blocks.last().map_or(0, |block| block.end);
        let max_timestamp = blocks.iter().map(|block| block.max_timestamp).max();
        epochs.retain(|epoch| epoch.start_offset < end);
        let crc = Some(combined_crc(blocks.iter()));
        let index = encode(&ChunkIndex { blocks, aborted, epochs });
        let chunk = Chunk {
            key: Key::unique(sequence, Kind::Chunk),
            start,
            end,
            bytes,
            index_bytes: index.len() as u64,
            producer_bytes: producers.len() as u64,
            max_timestamp: max_timestamp.filter(|timestamp| *timestamp >= 0).unwrap_or(now_ms),
            crc,
        };
        parts.extend([index, producers]);
        (chunk, parts)
    }
}
