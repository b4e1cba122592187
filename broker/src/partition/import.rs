//! Appends batches that keep their offsets, for a topic with `import.source`.
//!
//! An import is a conditional append: a batch is accepted only if it starts at the log end offset.
//! A retry or a second writer therefore cannot duplicate or displace a record. The log stays
//! contiguous, so replication and recovery treat it like any other.

use std::sync::Arc;

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::records::{IMPORT_CONFIG, TimestampType};
use storage::Log;
use storage::producers::SequenceCheck;

use super::hosted::{Accepted, Partition, ProduceError};
use super::waiters::CommitWait;
use super::{is_internal, validate};

impl Partition {
    /// Appends consecutive batches at their own offsets. `wait` completes when the last is
    /// committed.
    ///
    /// # Errors
    /// [`ProduceError`]. The batches before the rejected one may have been appended.
    pub(crate) fn import(
        self: &Arc<Self>,
        records: Option<&Bytes>,
        wait: Option<(&Arc<CommitWait>, usize)>,
        now_ms: i64,
    ) -> Result<Accepted, ProduceError> {
        let settings = self.settings();
        if !settings.is_importing || is_internal(&self.topic) {
            let message =
                format!("topic {} does not accept imports: {IMPORT_CONFIG} is not set", self.topic);
            return Err(validate::reject(ErrorCode::POLICY_VIOLATION, message));
        }
        let batches = validate::imported(records, &settings)?;
        let mut total =
            Accepted { base_offset: -1, log_append_time_ms: -1, log_start_offset: -1, records: 0 };
        for (index, batch) in batches.iter().enumerate() {
            let wait = wait.filter(|_| index + 1 == batches.len());
            let check = |log: &Log| continues(log, batch.header().base_offset);
            // CreateTime leaves the batch's timestamps and their type unchanged.
            let accepted =
                self.append_batch(batch, TimestampType::CreateTime, -1, wait, now_ms, check)?;
            let base_offset = if index == 0 { accepted.base_offset } else { total.base_offset };
            total = Accepted { base_offset, records: total.records + accepted.records, ..accepted };
        }
        Ok(total)
    }

    /// Returns the error for an ordinary write to a topic that is being imported.
    #[cold]
    pub(super) fn import_in_progress(&self) -> ProduceError {
        let message = format!(
            "topic {} is read-only while {IMPORT_CONFIG} is set; run `vltava migrate finish` first",
            self.topic
        );
        validate::reject(ErrorCode::POLICY_VIOLATION, message)
    }
}

fn continues(log: &Log, base_offset: i64) -> Result<SequenceCheck, ProduceError> {
    let end = log.end_offset();
    if base_offset == end {
        return Ok(SequenceCheck::Append);
    }
    let message = format!("the batch starts at offset {base_offset}, but the log ends at {end}");
    Err(validate::reject(ErrorCode::OFFSET_OUT_OF_RANGE, message))
}
