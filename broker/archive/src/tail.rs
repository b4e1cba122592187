//! Tails: the batches of many partitions that are too few for a chunk, or not yet stable.
//!
//! One request per broker thus brings all its partitions up to a restore point. Only a restore reads
//! tails. An object holds the batches, and then the list of their partitions and blocks.

use std::ops::Range;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::chunk::combined_crc;
use crate::encoding::encode;
use crate::{ArchiveError, Block, Bucket, Key, Kind, Run, TopicId};

/// A reference to a tail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tail {
    pub key: Key,
    bytes: u64,
    index_bytes: u64,
    /// As [`Chunk::crc`](crate::Chunk::crc).
    #[serde(default)]
    crc: Option<u32>,
}

/// A topic, a partition and a block of it.
pub(crate) type TailBlock = (TopicId, i32, Block);

impl Tail {
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn index_range(&self) -> Range<u64> {
        self.bytes..self.bytes.saturating_add(self.index_bytes)
    }

    pub(crate) async fn index(&self, bucket: &Bucket) -> Result<Vec<TailBlock>, ArchiveError> {
        let index: Vec<TailBlock> = bucket.read(&self.key, Some(self.index_range())).await?;
        if self.crc.is_some_and(|crc| crc != combined_crc(index.iter().map(|(.., block)| block))) {
            return Err(bucket.corrupt(&self.key, "it has the content of another tail"));
        }
        Ok(index)
    }
}

/// Collects the runs of a tail.
#[derive(Debug, Default)]
pub struct TailBuilder {
    parts: Vec<Bytes>,
    blocks: Vec<TailBlock>,
    bytes: u64,
}

impl TailBuilder {
    pub fn push(&mut self, topic: TopicId, partition: i32, run: Run) {
        self.blocks.push((topic, partition, run.block_at(self.bytes)));
        self.bytes += run.bytes.len() as u64;
        self.parts.push(run.bytes);
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the reference and the content of a tail for point `sequence`.
    pub fn finish(self, sequence: u64) -> (Tail, Vec<Bytes>) {
        let Self { mut parts, blocks, bytes } = self;
        let index = encode(&blocks);
        let key = Key::unique(sequence, Kind::Tail);
        let crc = Some(combined_crc(blocks.iter().map(|(.., block)| block)));
        let tail = Tail { key, bytes, index_bytes: index.len() as u64, crc };
        parts.push(index);
        (tail, parts)
    }
}
