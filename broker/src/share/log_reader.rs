//! Reads the batches that cover a range of offsets.
//!
//! Only batch headers are parsed. The records stay in the log's cache or file until they are sent.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::{Buf, Bytes};
use protocol::records::{BATCH_OVERHEAD, BatchHeader};
use protocol::{ErrorCode, FileSlice, Segment};
use replica::ReadRange;
use share::window::LogBatch;
use storage::log::{AbortedTransaction, LogSlice};

use super::share_partition::SharePartition;
use crate::partition::{PartitionRead, ReadRequest, Reader, join};

const MIN_READ_BYTES: usize = 64 * 1024;
/// Below this batch size, one read of [`HEADER_CHUNK_BYTES`] is cheaper than one per header.
const SMALL_BATCH_BYTES: usize = 4 * 1024;
const HEADER_CHUNK_BYTES: usize = 32 * 1024;

/// Whole batches of a log.
#[derive(Debug)]
pub(super) struct Batches {
    pub(super) list: Vec<LogBatch>,
    /// The position of each batch in `slice`, and the end of the last one.
    positions: Vec<usize>,
    slice: LogSlice,
}

impl Batches {
    /// Parses the headers of the whole batches in `slice`, up to `end_offset`.
    fn index(
        slice: LogSlice,
        aborted: &[AbortedTransaction],
        end_offset: i64,
    ) -> Result<Self, ErrorCode> {
        let mut batches = Self { list: Vec::new(), positions: vec![0], slice };
        let mut position = 0;
        let mut chunk = Bytes::new();
        let mut chunk_size = BATCH_OVERHEAD;
        while position + BATCH_OVERHEAD <= batches.slice.len && !batches.reaches(end_offset) {
            if chunk.len() < BATCH_OVERHEAD {
                chunk = join(&cut(&batches.slice, position..position + chunk_size))?;
            }
            let header = BatchHeader::parse(&chunk).or(Err(ErrorCode::CORRUPT_MESSAGE))?;
            position += header.size();
            if position > batches.slice.len {
                break;
            }
            chunk.advance(header.size().min(chunk.len()));
            chunk_size =
                if header.size() < SMALL_BATCH_BYTES { HEADER_CHUNK_BYTES } else { BATCH_OVERHEAD };
            let is_aborted = header.is_transactional()
                && aborted.iter().any(|it| {
                    it.producer_id == header.producer_id
                        && (it.first_offset..it.last_offset).contains(&header.last_offset())
                });
            let is_deliverable = !header.is_control() && !is_aborted;
            batches.list.push(LogBatch {
                offsets: header.base_offset..header.next_offset(),
                is_deliverable,
            });
            batches.positions.push(position);
        }
        Ok(batches)
    }

    fn reaches(&self, offset: i64) -> bool {
        self.list.last().is_some_and(|batch| batch.offsets.end >= offset)
    }

    /// Returns the batches that overlap `offsets`.
    pub(super) fn covering(&self, offsets: Range<i64>) -> LogSlice {
        let first = self.list.partition_point(|batch| batch.offsets.end <= offsets.start);
        let end = self.list.partition_point(|batch| batch.offsets.start < offsets.end);
        cut(&self.slice, self.positions[first]..self.positions[end])
    }
}

/// Reads the batches from `range.offset` to `end_offset`, within the range's size limit.
///
/// A consumer's limit is typically far above the size of its records, and a read probes the page cache
/// for its whole size. The read therefore starts with the size of the previous one, and grows.
pub(super) async fn read_batches(
    partition: &SharePartition,
    range: ReadRange,
    end_offset: i64,
) -> Result<Batches, ErrorCode> {
    let committed_only = partition.settings().is_read_committed;
    let mut size = partition.read_size.load(Ordering::Relaxed) + MIN_READ_BYTES;
    let mut previous_len = None;
    loop {
        let limited = ReadRange { max_bytes: size.min(range.max_bytes), ..range };
        let found = read(partition, limited, committed_only).await?;
        let aborted = if committed_only { &found.aborted[..] } else { &[] };
        let batches = Batches::index(found.slice, aborted, end_offset)?;
        // A read also stops at the end of a segment or of an archived block.
        let has_grown = previous_len.replace(batches.slice.len) < Some(batches.slice.len)
            || batches.list.is_empty();
        if batches.reaches(end_offset) || !found.has_more || !has_grown || size >= range.max_bytes {
            if let [_, .., used] = batches.positions[..] {
                partition.read_size.store(used, Ordering::Relaxed);
            }
            return Ok(batches);
        }
        size = size.max(batches.slice.len).saturating_mul(4);
    }
}

/// Reads from memory, the disk or the archive. The result is empty while archived records are being
/// loaded, and the log then wakes its consumers.
pub(super) async fn read(
    partition: &SharePartition,
    range: ReadRange,
    committed_only: bool,
) -> Result<PartitionRead, ErrorCode> {
    let request = ReadRequest {
        range,
        leader_epoch: partition.leader_epoch,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        reader: Reader::Consumer { from_follower: false, committed_only },
    };
    let mut read = partition.log.read(&request, true);
    if read.must_block {
        let log = Arc::clone(&partition.log);
        let blocking = tokio::task::spawn_blocking(move || log.read(&request, false));
        read = blocking.await.or(Err(ErrorCode::KAFKA_STORAGE_ERROR))?;
    }
    if read.is_offloaded {
        let archiver =
            partition.services.archiver.as_ref().ok_or(ErrorCode::KAFKA_STORAGE_ERROR)?;
        archiver.read(&partition.log, &request, &mut read);
    }
    read.error.ok().map(|()| read)
}

/// Returns a view of the bytes of `slice` that lie in `range`.
fn cut(slice: &LogSlice, range: Range<usize>) -> LogSlice {
    let mut view = LogSlice::default();
    let mut position = 0;
    for segment in &slice.segments {
        let part = range.start.saturating_sub(position)
            ..range.end.saturating_sub(position).min(segment.len());
        position += segment.len();
        if part.is_empty() {
            continue;
        }
        view.len += part.len();
        view.segments.push(match segment {
            Segment::Bytes(bytes) => Segment::Bytes(bytes.slice(part)),
            Segment::File(file) => Segment::File(FileSlice {
                file: Arc::clone(&file.file),
                position: file.position + part.start as u64,
                len: part.len() as u32,
            }),
        });
    }
    view
}
