//! Reads archived batches for the repair of a local segment.

use archive::{PointReader, TopicId};
use bytes::{Bytes, BytesMut};
use futures_util::TryStreamExt;

use super::load::ReadError;
use crate::archiving::Archiver;
use crate::partition::Partition;

impl Archiver {
    /// Returns the newest restore point's batches from `offset`. They are empty if it has none, and
    /// `None` if the archive cannot be read.
    pub(crate) async fn read_copy(&self, partition: &Partition, offset: i64) -> Option<Bytes> {
        self.read_batches(partition, offset)
            .await
            .inspect_err(|error| self.record_error(error))
            .ok()
    }

    async fn read_batches(&self, partition: &Partition, offset: i64) -> Result<Bytes, ReadError> {
        let point = self.newest.get();
        let topic = TopicId(partition.topic_id);
        let entry = point.entry(topic, partition.index);
        if entry.is_none_or(|entry| !(entry.start..entry.end).contains(&offset)) {
            return Ok(Bytes::new());
        }
        let reader = PointReader::new(self.stores.get(archive_api::Source::Own)?, point).await?;
        let piece = reader.read(topic, partition.index, offset).try_next().await?;
        let is_compacted = partition.settings().compacted;
        let mut bytes = BytesMut::new();
        let mut next_offset = offset;
        for batch in piece.into_iter().flat_map(|piece| piece.batches) {
            let header = batch.header();
            // Without compaction, a gap stands for records that the archive has lost.
            if !is_compacted && (header.record_count == 0 || header.base_offset > next_offset) {
                break;
            }
            next_offset = next_offset.max(header.next_offset());
            bytes.extend_from_slice(batch.bytes());
        }
        Ok(bytes.freeze())
    }
}
