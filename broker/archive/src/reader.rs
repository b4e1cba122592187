//! Reads the partitions of a restore point.

mod lookup;

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use protocol::records::{Batch, batches};

pub use self::lookup::Unreadable;
use crate::tail::TailBlock;
use crate::{ArchiveError, Block, Bucket, Chunk, Entry, Key, Point, Tail, TopicId};

/// The number of concurrent requests for the indexes of tails.
const INDEX_REQUESTS: usize = 16;
/// The number of blocks that a partition's reader requests in advance.
const READ_AHEAD_BLOCKS: usize = 4;

/// The batches of one block.
#[derive(Debug)]
pub struct Piece {
    /// The first batch may begin before the requested offset.
    pub batches: Vec<Batch>,
    pub bytes: u64,
}

/// A point, with the locations of its partitions in the tails.
#[derive(Debug)]
pub struct PointReader {
    bucket: Bucket,
    point: Arc<Point>,
    /// The index of the tail and the block, in the order of the offsets.
    tail_blocks: BTreeMap<(TopicId, i32), Vec<(usize, Block)>>,
    /// The tails whose indexes are missing or corrupt, by the number of their point.
    damaged: BTreeMap<u64, ArchiveError>,
    /// The indexes of the other tails.
    indexes: BTreeMap<Key, Arc<[TailBlock]>>,
}

impl PointReader {
    /// Reads the indexes of the tails.
    ///
    /// # Errors
    /// If the store fails. A damaged tail fails only the partitions that lack its records.
    pub async fn new(bucket: &Bucket, point: Arc<Point>) -> Result<Self, ArchiveError> {
        Self::with_known(bucket, point, &BTreeMap::new()).await
    }

    /// Returns a reader of another point, and reads only the indexes that this one lacks.
    ///
    /// # Errors
    /// As [`PointReader::new`].
    pub async fn move_to(&self, point: Arc<Point>) -> Result<Self, ArchiveError> {
        Self::with_known(&self.bucket, point, &self.indexes).await
    }

    async fn with_known(
        bucket: &Bucket,
        point: Arc<Point>,
        known: &BTreeMap<Key, Arc<[TailBlock]>>,
    ) -> Result<Self, ArchiveError> {
        let requests: Vec<_> =
            point.tails.iter().map(|tail| read_index(bucket, tail, known.get(&tail.key))).collect();
        let mut responses = stream::iter(requests).buffered(INDEX_REQUESTS).enumerate();
        let mut indexes = BTreeMap::new();
        let mut tail_blocks = BTreeMap::<_, Vec<_>>::new();
        let mut damaged = BTreeMap::new();
        while let Some((at, index)) = responses.next().await {
            let sequence = point.tails[at].key.sequence();
            let index = match index {
                Err(error) if error.is_damage() => {
                    damaged.insert(sequence.unwrap_or(0), error);
                    continue;
                }
                index => index?,
            };
            for &(topic, partition, block) in &*index {
                let span = point.entry(topic, partition).and_then(|entry| entry.tail);
                if span
                    .zip(sequence)
                    .is_some_and(|(span, it)| (span.since..=span.until).contains(&it))
                {
                    tail_blocks.entry((topic, partition)).or_default().push((at, block));
                }
            }
            indexes.insert(point.tails[at].key.clone(), index);
        }
        drop(responses);
        Ok(Self { bucket: bucket.clone(), point, tail_blocks, damaged, indexes })
    }

    /// Returns the error of a tail that is missing or corrupt. A new reader may then find more.
    pub fn damage(&self) -> Option<&ArchiveError> {
        self.damaged.values().next()
    }

    pub fn point(&self) -> &Arc<Point> {
        &self.point
    }

    /// Returns the batches of a partition from `offset` to its end, verified and in order. They have
    /// the same producer ids as in its log.
    pub fn read(
        &self,
        topic: TopicId,
        partition: i32,
        offset: i64,
    ) -> BoxStream<'static, Result<Piece, ArchiveError>> {
        let Some(entry) = self.point.entry(topic, partition) else {
            return stream::empty().boxed();
        };
        let tail_blocks = self.tail_blocks.get(&(topic, partition)).into_iter().flatten();
        let tail_blocks: Vec<_> = tail_blocks
            .map(|(at, block)| Ok((self.point.tails[*at].key.clone(), *block)))
            .collect();
        let offset = offset.max(entry.start);
        let bucket = self.bucket.clone();
        let imported = entry.imported;
        let name = self.point.topics.get(&topic).map_or("", |topic| &topic.name);
        let point = self.point.id.sequence;
        let partition = format!("{name}-{partition}");
        let mut next = offset;
        let end = entry.end;
        // Like `lost_at`, prefer a tail that still exists.
        let tails = entry.tail.into_iter().flat_map(|it| self.damaged.range(it.since..=it.until));
        let damage = tails.map(|(_, error)| error).min_by_key(|error| error.is_loss()).cloned();
        // The last item checks that the blocks reach the end.
        let mut check = move |located: Option<(Key, Block)>| {
            let range = located.as_ref().map_or(end..end, |(_, block)| block.start..block.end);
            if range.start > next {
                let gap = ArchiveError::Gap { point, partition: partition.clone(), offset: next };
                return Err(damage.clone().unwrap_or(gap));
            }
            let from = next;
            next = next.max(range.end);
            if range.end <= from {
                return Ok(None);
            }
            Ok(located.map(|(key, block)| (key, block, from)))
        };
        chunk_blocks(&self.bucket, entry, offset)
            .chain(stream::iter(tail_blocks))
            .map_ok(Some)
            .chain(stream::iter([Ok(None)]))
            .map(move |located| located.and_then(&mut check))
            .try_filter_map(|needed| std::future::ready(Ok(needed)))
            .map_ok(move |(key, block, from)| read_block(bucket.clone(), key, block, from))
            // `try_buffered` would return an error before the blocks that precede it.
            .map(|read| async move { read?.await })
            .buffered(READ_AHEAD_BLOCKS)
            .map_ok(move |Piece { batches, bytes }| {
                let batches = batches.into_iter().map(|batch| imported.convert_batch(batch));
                Piece { batches: batches.collect(), bytes }
            })
            .boxed()
    }
}

async fn read_index(
    bucket: &Bucket,
    tail: &Tail,
    known: Option<&Arc<[TailBlock]>>,
) -> Result<Arc<[TailBlock]>, ArchiveError> {
    match known {
        Some(index) => Ok(Arc::clone(index)),
        None => Ok(tail.index(bucket).await?.into()),
    }
}

/// Returns the blocks of the chunks that have `offset` or later ones.
fn chunk_blocks(
    bucket: &Bucket,
    entry: &Entry,
    offset: i64,
) -> BoxStream<'static, Result<(Key, Block), ArchiveError>> {
    let for_pages = bucket.clone();
    let for_chunks = bucket.clone();
    let chunks = stream::iter(entry.chunks.pages_from(offset).to_vec()).then(move |page| {
        let bucket = for_pages.clone();
        async move {
            let chunks = page.load(&bucket).await?.into_iter();
            let chunks: Vec<_> = chunks.filter(|chunk| chunk.end > offset).map(Ok).collect();
            Ok::<_, ArchiveError>(stream::iter(chunks))
        }
    });
    let blocks = chunks.try_flatten().and_then(move |chunk: Chunk| {
        let bucket = for_chunks.clone();
        async move {
            let blocks = chunk.index(&bucket).await?.blocks.into_iter();
            let blocks: Vec<_> = blocks.map(|block| Ok((chunk.key.clone(), block))).collect();
            Ok(stream::iter(blocks))
        }
    });
    blocks.try_flatten().boxed()
}

async fn read_block(
    bucket: Bucket,
    key: Key,
    block: Block,
    from: i64,
) -> Result<Piece, ArchiveError> {
    let parsed: Result<Vec<Batch>, _> = batches(bucket.block(&key, &block).await?).collect();
    let mut batches = parsed.map_err(|error| bucket.corrupt(&key, error))?;
    batches.retain(|batch| batch.header().next_offset() > from);
    batches.retain(|batch| batch.header().base_offset < block.end);
    Ok(Piece { batches, bytes: block.bytes })
}
