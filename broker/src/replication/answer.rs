use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::messages::fetch_response::PartitionData;
use protocol::{ErrorCode, Records};
use replica::{Divergence, FetchPosition, FromLeader, TakeError};
use thiserror::Error;

use crate::partition::{Directory, Partition, TruncateError};

/// One partition's part of a fetch response.
pub(super) struct Answer {
    pub(super) partition: Arc<Partition>,
    pub(super) position: FetchPosition,
    pub(super) data: PartitionData,
}

/// An error applying a fetch response to a partition.
#[derive(Debug, Error)]
pub(super) enum AnswerError {
    /// The leader has answered with an error.
    #[error("the leader returned {}: {}", .0.name(), .0.message())]
    Leader(ErrorCode),
    #[error(transparent)]
    Take(#[from] TakeError),
    #[error(transparent)]
    Truncate(#[from] TruncateError),
}

impl AnswerError {
    /// Returns whether this is a transient metadata mismatch, normal during leader changes.
    pub(super) fn is_passing(&self) -> bool {
        let Self::Leader(code) = self else { return false };
        matches!(
            *code,
            ErrorCode::NOT_LEADER_OR_FOLLOWER
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::UNKNOWN_LEADER_EPOCH
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        )
    }

    pub(super) fn max_backoff(&self) -> Duration {
        // The other side's metadata comes within a round trip or two.
        if self.is_passing() { Duration::from_millis(50) } else { Duration::MAX }
    }
}

/// Applies a response to its partitions, which fail independently. Blocks on disk.
pub(super) fn take_all(
    answers: Vec<Answer>,
    now_ms: i64,
) -> Vec<(Arc<Partition>, Result<(), AnswerError>)> {
    let mut moved: Vec<Arc<Directory>> = Vec::new();
    let mut outcomes = Vec::with_capacity(answers.len());
    for answer in answers {
        let partition = Arc::clone(&answer.partition);
        let taken = answer.take(now_ms);
        if matches!(taken, Ok(true)) {
            let home = partition.home();
            if !moved.iter().any(|known| Arc::ptr_eq(known, &home)) {
                moved.push(home);
            }
        }
        outcomes.push((partition, taken.map(|_| ())));
    }
    // Deleted records must not come back when this node leads after a crash.
    for directory in moved {
        if let Err(error) = directory.log_dir.checkpoint() {
            tracing::warn!(%error, "failed to write the checkpoint of log starts");
        }
    }
    outcomes
}

impl Answer {
    /// Returns whether the log's start has moved.
    fn take(self, now_ms: i64) -> Result<bool, AnswerError> {
        let Self { partition, position, data } = self;
        match ErrorCode(data.error_code) {
            ErrorCode::NONE => {}
            code @ ErrorCode::OFFSET_OUT_OF_RANGE => {
                let truncation = partition.out_of_range(&position, data.log_start_offset);
                let truncation = truncation.ok_or(AnswerError::Leader(code))?;
                partition.truncate(&truncation, now_ms)?;
                return Ok(true);
            }
            code => return Err(AnswerError::Leader(code)),
        }
        if data.diverging_epoch.end_offset >= 0 {
            let (epoch, end_offset) = (data.diverging_epoch.epoch, data.diverging_epoch.end_offset);
            let told = Divergence { epoch, end_offset };
            if let Some(truncation) = partition.diverged(&position, told) {
                partition.truncate(&truncation, now_ms)?;
            }
            return Ok(false);
        }
        let records = match data.records {
            Records::Bytes(bytes) => bytes,
            // Only outgoing responses use segments.
            Records::Null | Records::Segments(_) => Bytes::new(),
        };
        let answer = FromLeader {
            position,
            high_watermark: data.high_watermark,
            log_start_offset: data.log_start_offset,
            records,
        };
        let error = match partition.take(&answer, now_ms) {
            Ok(taken) => return Ok(taken.start_moved),
            Err(error) => error,
        };
        let (TakeError::BeforeStart { start } | TakeError::MissedDeletions { start }) = error
        else {
            return Err(error.into());
        };
        if let Some(truncation) = partition.out_of_range(&position, start) {
            tracing::info!(%partition, "{error}");
            partition.truncate(&truncation, now_ms)?;
        }
        Ok(true)
    }
}
