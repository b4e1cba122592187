//! Per-record validation of produced batches.

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::records::{
    Batch, LeanRecords, NO_TIMESTAMP, RecordsError, TimestampType, record_body,
};

use super::reject;
use crate::partition::hosted::ProduceError;
use crate::partition::settings::TopicSettings;

/// Maximum decompressed size, as a multiple of `max.message.bytes`.
const MAX_EXPANSION: usize = 128;
/// Decompressed size that is allowed however low `max.message.bytes` is.
const MIN_LIMIT_BYTES: usize = 128 << 20;
/// Maximum record errors per response.
const MAX_RECORD_ERRORS: usize = 100;

/// Returns the decompressed records.
pub(super) fn body(batch: &Batch, settings: &TopicSettings) -> Result<Bytes, ProduceError> {
    let limit = settings.max_message_bytes.saturating_mul(MAX_EXPANSION).max(MIN_LIMIT_BYTES);
    record_body(batch.header(), batch.bytes(), limit).map_err(|e| match e {
        RecordsError::TooLarge { .. } => reject(ErrorCode::MESSAGE_TOO_LARGE, e),
        // The CRC matched, so a retry would fail too.
        _ => reject(ErrorCode::INVALID_RECORD, e),
    })
}

/// Checks every record; returns the newest timestamp.
pub(super) fn check(
    batch: &Batch,
    settings: &TopicSettings,
    now_ms: i64,
) -> Result<i64, ProduceError> {
    let header = batch.header();
    let body = body(batch, settings)?;
    let create_time = settings.timestamp_type == TimestampType::CreateTime;
    let oldest = now_ms.saturating_sub(settings.timestamp_before_max_ms);
    let mut max_timestamp = NO_TIMESTAMP;
    let mut errors = Vec::new();
    let mut code = ErrorCode::INVALID_RECORD;
    for (index, record) in (0..).zip(LeanRecords::new(header, &body)) {
        let record = record.map_err(|e| reject(ErrorCode::INVALID_RECORD, e))?;
        let error = if record.offset_delta != index {
            Some("its offset does not match its position in the batch")
        } else if settings.compacted && record.key_len.is_none() {
            Some("Compacted topic cannot accept message without key")
        } else if create_time && record.timestamp != NO_TIMESTAMP && record.timestamp < oldest {
            code = ErrorCode::INVALID_TIMESTAMP;
            Some("its timestamp is older than message.timestamp.before.max.ms allows")
        } else {
            None
        };
        max_timestamp = max_timestamp.max(record.timestamp);
        if let Some(error) = error
            && errors.len() < MAX_RECORD_ERRORS
        {
            errors.push((index, error));
        }
    }
    if errors.is_empty() {
        if create_time {
            check_max_timestamp(max_timestamp, settings, now_ms)?;
        }
        return Ok(max_timestamp);
    }
    let message = "One or more records have been rejected".to_owned();
    Err(ProduceError { code, message: Some(message), record_errors: errors, log_start_offset: -1 })
}

/// -1 is "no timestamp" and always passes.
pub(super) fn check_max_timestamp(
    max_timestamp: i64,
    settings: &TopicSettings,
    now_ms: i64,
) -> Result<(), ProduceError> {
    let limit = now_ms.saturating_add(settings.timestamp_after_max_ms);
    if max_timestamp > limit {
        let message = format!(
            "timestamp {max_timestamp} is further in the future than message.timestamp.after.max.ms allows ({limit})"
        );
        return Err(reject(ErrorCode::INVALID_TIMESTAMP, message));
    }
    Ok(())
}
