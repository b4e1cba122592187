//! Delivery results of records.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::Shared;
use protocol::ErrorCode;
use tokio::sync::oneshot;

use super::split::Part;
use crate::{ApiError, ClientError, TopicPartition};

/// Metadata of a written record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordMetadata {
    /// The topic.
    pub topic: protocol::Str,
    /// The partition.
    pub partition: i32,
    /// The offset, or -1 if not reported (`acks=0` or a duplicate batch).
    pub offset: i64,
    /// Milliseconds since the Unix epoch. The log append time if the topic uses it.
    pub timestamp_ms: i64,
}

/// Error producing a record.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProduceError {
    /// The producer was closed, or its [`crate::Lease`] has ended.
    #[error("the producer is closed")]
    Closed,
    /// The record exceeds the request or buffer size limit.
    #[error("the record takes {bytes} bytes, more than the allowed {limit}")]
    RecordTooLarge {
        /// Record size in bytes.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// `send` timed out waiting for buffer space or topic metadata.
    #[error("timed out after {waited_ms} ms waiting for producer buffer space or metadata")]
    Blocked {
        /// How long it waited.
        waited_ms: u32,
    },
    /// The topic's metadata is unavailable.
    #[error(transparent)]
    Metadata(ClientError),
    /// The topic has no such partition.
    #[error("{0} does not exist")]
    UnknownPartition(TopicPartition),
    /// The record cannot be put into a batch.
    #[error(transparent)]
    Records(#[from] protocol::records::RecordsError),
    /// The broker rejected the record with a non-retriable error. It was not written.
    #[error("{partition}: {error}")]
    Refused {
        /// The target partition.
        partition: TopicPartition,
        /// The broker's error.
        error: ApiError,
    },
    /// The delivery timed out. If `maybe_written` is set, the outcome is unknown.
    #[error("{partition}: not acknowledged within {timeout_ms} ms; last: {last}")]
    TimedOut {
        /// The target partition.
        partition: TopicPartition,
        /// The delivery timeout.
        timeout_ms: u32,
        /// The last error.
        last: String,
        /// Whether the record may have been written.
        maybe_written: bool,
    },
    /// An earlier record in the partition failed, and this record's outcome is unknown.
    #[error("{partition}: an earlier batch failed while this one was in flight ({earlier})")]
    Unknown {
        /// The target partition.
        partition: TopicPartition,
        /// The earlier failure.
        earlier: String,
    },
}

impl ProduceError {
    /// Returns whether the record itself is invalid (size, timestamp or missing key), so a retry
    /// cannot succeed.
    pub fn is_about_record(&self) -> bool {
        match self {
            Self::RecordTooLarge { .. } | Self::Records(_) => true,
            Self::Refused { error, .. } => is_record_error(error.code),
            _ => false,
        }
    }
}

/// Returns whether `code` rejects a batch for one of its records or their total size.
pub(super) fn is_record_error(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::RECORD_LIST_TOO_LARGE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::INVALID_TIMESTAMP
    )
}

/// A broker's acknowledgement of a batch.
#[derive(Debug, Clone)]
pub(super) struct Written {
    pub(super) partition: TopicPartition,
    pub(super) base_offset: i64,
    /// Set by topics with `message.timestamp.type=LogAppendTime`.
    pub(super) append_time_ms: Option<i64>,
}

pub(super) type Outcome = Result<Written, ProduceError>;

/// Results of a batch's records.
#[derive(Debug, Clone)]
pub(super) enum Outcomes {
    Same(Outcome),
    /// The batch was sent in pieces; these are in order.
    Parts(Arc<[Part]>),
}

impl Outcomes {
    /// Returns the result of one record.
    pub(super) fn of(&self, location: RecordLocation) -> Result<RecordMetadata, ProduceError> {
        let (written, offset) = self.locate(location).map_err(ProduceError::clone)?;
        Ok(RecordMetadata {
            topic: written.partition.topic.clone(),
            partition: written.partition.partition,
            offset,
            timestamp_ms: written.append_time_ms.unwrap_or(location.timestamp_ms),
        })
    }

    /// Returns a record's acknowledgement and offset.
    #[inline]
    pub(super) fn locate(
        &self,
        location: RecordLocation,
    ) -> Result<(&Written, i64), &ProduceError> {
        let (outcome, index) = match self {
            Self::Same(outcome) => (outcome, location.index),
            Self::Parts(parts) => {
                let part = parts.iter().rfind(|part| part.first <= location.index);
                let part = part.ok_or(&ProduceError::Closed)?;
                (&part.outcome, location.index - part.first)
            }
        };
        let written = outcome.as_ref()?;
        let offset = match written.base_offset {
            -1 => -1,
            base => base + i64::from(index),
        };
        Ok((written, offset))
    }

    /// Returns the first failure, if any.
    pub(super) fn check(self) -> Result<(), ProduceError> {
        match self {
            Self::Same(outcome) => outcome.map(|_| ()),
            Self::Parts(parts) => {
                parts.iter().try_for_each(|part| part.outcome.clone().map(|_| ()))
            }
        }
    }
}

/// Completion future shared by all records of a batch.
pub(super) type BatchDone = Shared<BatchReceiver>;

/// Receives a batch's results. A dropped sender means that the producer closed.
#[derive(Debug)]
pub(super) struct BatchReceiver(oneshot::Receiver<Outcomes>);

impl Future for BatchReceiver {
    type Output = Outcomes;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Outcomes> {
        let closed = |_| Outcomes::Same(Err(ProduceError::Closed));
        self.0.poll_unpin(cx).map(|received| received.unwrap_or_else(closed))
    }
}

pub(super) fn channel() -> (oneshot::Sender<Outcomes>, BatchDone) {
    let (sender, receiver) = oneshot::channel();
    (sender, BatchReceiver(receiver).shared())
}

pub(super) async fn outcomes(done: BatchDone) -> Outcomes {
    done.await
}

/// Location of a record among a producer's batches.
#[derive(Debug, Clone, Copy)]
pub(super) struct RecordLocation {
    /// The batch's number.
    pub(super) batch: u64,
    pub(super) index: i32,
    pub(super) timestamp_ms: i64,
}

/// A future that resolves to a record's result. Dropping it does not cancel the send.
#[derive(Debug, Clone)]
pub struct Delivery {
    pub(super) done: BatchDone,
    pub(super) location: RecordLocation,
}

impl Future for Delivery {
    type Output = Result<RecordMetadata, ProduceError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.done.poll_unpin(cx).map(|outcomes| outcomes.of(self.location))
    }
}
