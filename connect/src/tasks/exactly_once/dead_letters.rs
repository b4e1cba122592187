//! Dead letters in a transaction.

use client::ProducerRecord;

use crate::tasks::dead_letter::DeadLetter;
use crate::tasks::source_task::pipeline::check_size;

/// Replaces an oversized dead letter up front, since a rejected record fails the transaction.
pub(super) fn into_record_within_limit(
    DeadLetter { record, summary }: DeadLetter,
    max_record_bytes: usize,
) -> ProducerRecord {
    match check_size(&record, max_record_bytes) {
        Ok(()) => record,
        Err(rejection) => summary.into_record(&record.topic, &rejection),
    }
}
