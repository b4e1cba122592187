//! Decodes the response to a share fetch. No I/O.
//!
//! A response has whole batches, and lists the offsets that are locked for the member. A locked
//! offset without a record, such as a transaction marker or a compacted record, is a gap. Gaps must
//! be acknowledged too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use protocol::messages::ShareFetchResponse;
use protocol::messages::share_fetch_response::PartitionData;
use protocol::records::{RecordsError, batches};
use protocol::{ErrorCode, Uuid};

use crate::{ApiError, ConsumeError, ConsumerRecord, TopicPartition};

/// A record that is locked for a [`super::ShareConsumer`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ShareRecord {
    /// The record's position and content.
    pub record: ConsumerRecord,
    /// Number of this delivery attempt, from 1.
    pub delivery_count: i16,
    pub(super) leader: i32,
    pub(super) topic_id: Uuid,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Partition {
    pub(super) topic_id: Uuid,
    pub(super) id: TopicPartition,
}

/// Ascending, non-empty ranges of offsets.
pub(super) type OffsetRanges = BTreeMap<Partition, Vec<Range<i64>>>;

#[derive(Debug, Default)]
pub(super) struct Delivery {
    pub(super) records: Vec<ShareRecord>,
    pub(super) gaps: OffsetRanges,
    /// A failure that the application must see.
    pub(super) error: Option<ConsumeError>,
    /// Whether there was a transient failure, such as a leader change.
    pub(super) needs_retry: bool,
}

impl Delivery {
    pub(super) fn decode(
        leader: i32,
        requested: &BTreeSet<Partition>,
        response: ShareFetchResponse,
    ) -> Self {
        let mut delivery = Self::default();
        for topic in response.responses {
            let topic_id = topic.topic_id;
            let Some(known) = requested.iter().find(|known| known.topic_id == topic_id) else {
                continue;
            };
            for data in topic.partitions {
                let id = TopicPartition::new(known.id.topic.clone(), data.partition_index);
                delivery.add(leader, Partition { topic_id, id }, data);
            }
        }
        delivery
    }

    fn add(&mut self, leader: i32, partition: Partition, mut data: PartitionData) {
        match ApiError::check_topic(data.error_code, &partition.id.topic) {
            Err(error) if error.code.is_retriable() => {
                tracing::debug!(partition = %partition.id, %error, "a share fetch failed; retrying");
                self.needs_retry = true;
            }
            // Brokers return this until the group's state for the partition is initialized.
            Err(error) if error.code == ErrorCode::UNKNOWN_SERVER_ERROR => {
                tracing::warn!(partition = %partition.id, %error, "a share fetch failed; retrying");
                self.needs_retry = true;
            }
            Err(error) => {
                self.error = Some(ConsumeError::Refused { partition: partition.id, error });
            }
            Ok(()) => {
                data.acquired_records.sort_by_key(|acquired| acquired.first_offset);
                let mut offset =
                    data.acquired_records.first().map_or(0, |first| first.first_offset);
                if let Err(error) = self.read(leader, &partition, &data, &mut offset) {
                    self.error =
                        Some(ConsumeError::Corrupt { partition: partition.id, offset, error });
                }
            }
        }
    }

    /// Adds the locked records and gaps, and advances `position`. Offsets after a corrupt or
    /// truncated batch are not gaps, because acknowledging them would discard their records.
    fn read(
        &mut self,
        leader: i32,
        partition: &Partition,
        data: &PartitionData,
        position: &mut i64,
    ) -> Result<(), RecordsError> {
        let Partition { topic_id, id } = partition;
        let locked_from = |offset: i64| {
            let skipped = data.acquired_records.partition_point(|range| range.last_offset < offset);
            data.acquired_records.iter().skip(skipped)
        };
        let mut add_gaps = |unused: Range<i64>| {
            for locked in
                locked_from(unused.start).take_while(|range| range.first_offset < unused.end)
            {
                let start = unused.start.max(locked.first_offset);
                let end = unused.end.min(locked.last_offset.saturating_add(1));
                if start < end {
                    self.gaps.entry(partition.clone()).or_default().push(start..end);
                }
            }
        };
        for batch in batches(data.records.as_bytes().cloned().unwrap_or_default()) {
            let batch = batch?;
            batch.verify_crc()?;
            let end = batch.header().next_offset();
            let records = (!batch.header().is_control()).then(|| batch.records()).transpose()?;
            for record in records.into_iter().flatten() {
                let record = record?;
                add_gaps(*position..record.offset);
                *position = record.offset.saturating_add(1).max(*position);
                if let Some(locked) = locked_from(record.offset).next()
                    && locked.first_offset <= record.offset
                {
                    self.records.push(ShareRecord {
                        record: ConsumerRecord::new(id.topic.clone(), id.partition, record),
                        delivery_count: locked.delivery_count,
                        leader,
                        topic_id: *topic_id,
                    });
                }
            }
            add_gaps(*position..end);
            *position = end.max(*position);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use protocol::Records;
    use protocol::messages::share_fetch_response::AcquiredRecords;
    use protocol::records::{BatchBuilder, Compression};

    use super::*;

    /// Returns a batch of two records.
    fn batch(base_offset: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None);
        for _ in 0..2 {
            builder.append(0, None, Some(b"job"), &[]).unwrap();
        }
        [&base_offset.to_be_bytes()[..], &builder.build().unwrap()[8..]].concat()
    }

    #[test]
    fn only_locked_offsets_in_intact_batches_are_records_or_gaps() {
        let intact = [batch(0), batch(6), batch(10)].concat();
        let truncated = intact[..intact.len() - 1].to_vec();
        let corrupt = [&truncated[..], &[0xff]].concat();
        for (bytes, offsets, gaps, is_error) in [
            (intact, vec![1, 6, 7, 10], vec![2..3, 5..6, 8..10], false),
            (truncated, vec![1, 6, 7], vec![2..3, 5..6], false),
            (corrupt, vec![1, 6, 7], vec![2..3, 5..6], true),
        ] {
            let locked = [(5, 10), (1, 2)].map(|(first_offset, last_offset)| AcquiredRecords {
                first_offset,
                last_offset,
                delivery_count: 1,
            });
            let data = PartitionData {
                records: Records::Bytes(bytes.into()),
                acquired_records: locked.into(),
                ..Default::default()
            };
            let partition = Partition { topic_id: Uuid::ZERO, id: TopicPartition::new("t", 0) };
            let mut delivery = Delivery::default();
            delivery.add(0, partition.clone(), data);
            assert_eq!(
                Vec::from_iter(delivery.records.iter().map(|job| job.record.offset)),
                offsets
            );
            assert_eq!(delivery.gaps[&partition], gaps);
            assert_eq!(delivery.error.is_some(), is_error);
        }
    }
}
