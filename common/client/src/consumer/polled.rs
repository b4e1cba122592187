//! The results of a poll: decoded records, or encoded ones for forwarding.

use protocol::records::{EncodedRecords, RecordIter, RecordsError};

use super::{ConsumerConfig, ConsumerRecord};
use crate::TopicPartition;

/// Maximum number of records for which a poll preallocates memory.
const PREALLOCATED_RECORDS: usize = 512;

/// One partition's records from [`super::Consumer::poll_encoded`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct EncodedPartition {
    /// The topic and partition.
    pub partition: TopicPartition,
    /// The records in offset order, grouped by the batch that held them.
    pub batches: Vec<EncodedRecords>,
}

/// The state of a poll while it reads one partition.
pub(super) struct PollState<'a, T> {
    pub(super) partition: &'a TopicPartition,
    pub(super) config: &'a ConsumerConfig,
    /// Number of records that the poll still accepts.
    pub(super) remaining: usize,
    pub(super) output: &'a mut Vec<T>,
}

/// An element of a poll's result.
pub(super) trait Polled: Sized {
    /// Takes records from `position` on, which may be inside the batch, and advances it. Returns
    /// `false` at the end of the batch.
    fn take(
        records: &mut RecordIter,
        position: &mut i64,
        poll_state: &mut PollState<'_, Self>,
    ) -> Result<bool, RecordsError>;
}

impl Polled for ConsumerRecord {
    fn take(
        records: &mut RecordIter,
        position: &mut i64,
        poll_state: &mut PollState<'_, Self>,
    ) -> Result<bool, RecordsError> {
        let TopicPartition { topic, partition } = poll_state.partition;
        if poll_state.output.is_empty() {
            poll_state.output.reserve(poll_state.remaining.min(PREALLOCATED_RECORDS));
        }
        while poll_state.remaining > 0 {
            let Some(record) = records.next() else { return Ok(false) };
            let record = record?;
            if record.offset >= *position {
                *position = record.offset.saturating_add(1);
                poll_state.remaining -= 1;
                poll_state.output.push(Self::new(topic.clone(), *partition, record));
            }
        }
        Ok(true)
    }
}

impl Polled for EncodedPartition {
    fn take(
        records: &mut RecordIter,
        position: &mut i64,
        poll_state: &mut PollState<'_, Self>,
    ) -> Result<bool, RecordsError> {
        let batch = records.next_encoded(poll_state.config.max_poll_records).transpose()?;
        let Some(mut batch) = batch else { return Ok(false) };
        batch.retain(|record| {
            let is_new = record.offset() >= *position;
            *position = record.offset().saturating_add(1).max(*position);
            is_new
        });
        poll_state.remaining = poll_state.remaining.saturating_sub(batch.len());
        match poll_state.output.last_mut() {
            _ if batch.is_empty() => {}
            Some(last) if last.partition == *poll_state.partition => last.batches.push(batch),
            _ => {
                let partition = poll_state.partition.clone();
                poll_state.output.push(Self { partition, batches: vec![batch] });
            }
        }
        Ok(true)
    }
}
