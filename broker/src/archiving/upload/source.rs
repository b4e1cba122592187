//! Reads a leader's log for an upload. All methods block.

use std::ops::Range;

use archive::{Aborted, Chunk, ChunkBuilder, Run};
use bytes::{Bytes, BytesMut};
use planted_bugs::planted;
use protocol::records::{NO_TIMESTAMP, RecordsError, batches, empty_batches};
use storage::producers::Producers;

use super::UploadError;
use crate::partition::{Cut, LogView, placed};

#[derive(Debug)]
pub(super) struct Source {
    pub(super) cut: Cut,
    pub(super) log: LogView,
    pub(super) block_bytes: usize,
}

/// The position of a sequence of chunks.
#[derive(Debug)]
pub(super) struct Cursor {
    pub(super) offset: i64,
    /// At most the last stable offset.
    pub(super) end: i64,
    /// The producer state at `offset`, if the chunks store it.
    pub(super) producers: Option<Producers>,
    /// Whether offsets without records are an error, because they may have had tombstones.
    pub(super) rejects_gaps: bool,
}

impl Source {
    /// Returns the size of the log from `offset` to the cut.
    pub(super) fn bytes_from(&self, offset: i64) -> Result<u64, UploadError> {
        if offset >= self.cut.end {
            return Ok(0);
        }
        Ok(self.log.segments.bytes_between(offset, self.cut.end)?)
    }

    /// Reads the first batches of the non-empty range `offsets`.
    pub(super) fn read(&self, offsets: Range<i64>, rejects_gaps: bool) -> Result<Run, UploadError> {
        let first = self.log.segments.first_offset();
        if offsets.start < first {
            return Err(UploadError::Missing { from: offsets.start, to: first - 1 });
        }
        let bytes = self.log.segments.read(offsets.start, offsets.end, self.block_bytes)?;
        let mut run = match Run::new(bytes)? {
            Some(run) => run,
            None => self.gap(offsets.clone())?,
        };
        // Kafka's compaction leaves offsets that no batch covers.
        if run.start > offsets.start {
            run.start = offsets.start;
            run.has_gaps = true;
        }
        if run.has_gaps && rejects_gaps { Err(UploadError::Compacted) } else { Ok(run) }
    }

    /// Returns empty batches for the non-empty range `offsets`.
    pub(super) fn gap(&self, offsets: Range<i64>) -> Result<Run, RecordsError> {
        let mut bytes = BytesMut::new();
        let mut offset = offsets.start;
        let epoch = self.log.epochs.iter().rfind(|it| it.start_offset < offsets.end);
        for batch in empty_batches(offsets, NO_TIMESTAMP) {
            let batch = placed(&batch, offset, epoch.map_or(0, |it| it.epoch))?;
            offset = batch.header().next_offset();
            bytes.extend_from_slice(batch.bytes());
        }
        Run::new(bytes.freeze())?.ok_or(RecordsError::Header("a gap has no offsets"))
    }

    /// Builds the next chunk for point `sequence`, of about `max_bytes`, and advances `cursor`.
    pub(super) fn chunk(
        &self,
        cursor: &mut Cursor,
        max_bytes: u64,
        sequence: u64,
        now_ms: i64,
    ) -> Result<(Chunk, Vec<Bytes>), UploadError> {
        let start = cursor.offset;
        let mut builder = ChunkBuilder::default();
        while cursor.offset < cursor.end && builder.bytes() + self.block_bytes as u64 <= max_bytes {
            let run = self.read(cursor.offset..cursor.end, cursor.rejects_gaps)?;
            if let Some(producers) = &mut cursor.producers {
                for batch in batches(run.bytes.clone()) {
                    producers.replay(&batch?, now_ms);
                }
            }
            cursor.offset = run.end;
            builder.push(run);
        }
        let aborted =
            self.log.segments.aborted(start, cursor.offset)?.into_iter().map(|it| Aborted {
                producer_id: it.producer_id,
                first_offset: it.first_offset,
                last_offset: it.last_offset,
            });
        let aborted: Vec<_> = aborted.collect();
        planted!(ArchivedAbortsOmitted, aborted => Vec::new());
        let producers = cursor.producers.as_ref().map_or_default(Producers::to_snapshot);
        Ok(builder.finish(sequence, aborted, self.log.epochs.clone(), producers.into(), now_ms))
    }
}
