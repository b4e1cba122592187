//! What becomes of a record.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::Shared;
use protocol::ErrorCode;
use tokio::sync::oneshot;

use super::pieces::Piece;
use crate::{ApiError, ClientError, TopicPartition};

/// Where a record was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordMetadata {
    /// The topic.
    pub topic: protocol::Str,
    /// The partition.
    pub partition: i32,
    /// Its offset; -1 when the broker does not say (`acks=0`, or a repetition of a batch that it knew already).
    pub offset: i64,
    /// Its timestamp, milliseconds since 1970; the broker's if the topic is configured so.
    pub timestamp_ms: i64,
}

/// Why a record was not written.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProduceError {
    /// The producer was closed, or its [`crate::Lease`] has ended.
    #[error("the producer is closed")]
    Closed,
    /// The record is longer than a request or the buffer may be.
    #[error("the record takes {bytes} bytes, more than the allowed {limit}")]
    RecordTooLarge {
        /// Its size.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// `send` waited too long for room in the buffer or for the topic's metadata.
    #[error("timed out after {waited_ms} ms waiting for producer buffer space or metadata")]
    Blocked {
        /// How long it waited.
        waited_ms: u32,
    },
    /// The topic's metadata cannot be had.
    #[error(transparent)]
    Metadata(ClientError),
    /// The topic has no such partition.
    #[error("{0} does not exist")]
    UnknownPartition(TopicPartition),
    /// The record cannot be put into a batch.
    #[error(transparent)]
    Records(#[from] protocol::records::RecordsError),
    /// The broker refused it for good. It was not written.
    #[error("{partition}: {error}")]
    Refused {
        /// Where it should have gone.
        partition: TopicPartition,
        /// Why not.
        error: ApiError,
    },
    /// The time is up. When `maybe_written`, it cannot be told whether the record was written.
    #[error("{partition}: not acknowledged within {timeout_ms} ms; last: {last}")]
    TimedOut {
        /// Where it should have gone.
        partition: TopicPartition,
        /// The delivery timeout.
        timeout_ms: u32,
        /// What went wrong last.
        last: String,
        /// Whether it may have been written all the same.
        maybe_written: bool,
    },
    /// An earlier record of the partition failed, and whether this one was written cannot be told.
    #[error("{partition}: an earlier batch failed while this one was in flight ({earlier})")]
    Unknown {
        /// Where it should have gone.
        partition: TopicPartition,
        /// The earlier failure.
        earlier: String,
    },
}

impl ProduceError {
    /// Whether the record itself was refused, for its length, its timestamp or a missing key: it would be again, however well
    /// the cluster is.
    pub fn is_about_record(&self) -> bool {
        match self {
            Self::RecordTooLarge { .. } | Self::Records(_) => true,
            Self::Refused { error, .. } => is_about_records(error.code),
            _ => false,
        }
    }
}

/// Errors that a record brings upon the others of its batch, or all of them together.
pub(super) fn is_about_records(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::MESSAGE_TOO_LARGE
            | ErrorCode::RECORD_LIST_TOO_LARGE
            | ErrorCode::INVALID_RECORD
            | ErrorCode::INVALID_TIMESTAMP
    )
}

/// What a broker said about a batch.
#[derive(Debug, Clone)]
pub(super) struct Written {
    pub(super) partition: TopicPartition,
    pub(super) base_offset: i64,
    /// Set by topics with `message.timestamp.type=LogAppendTime`.
    pub(super) append_time_ms: Option<i64>,
}

pub(super) type Outcome = Result<Written, ProduceError>;

/// What became of a batch's records.
#[derive(Debug, Clone)]
pub(super) enum Outcomes {
    Same(Outcome),
    /// The batch was sent in pieces; these are in order.
    Pieces(Arc<[Piece]>),
}

impl Outcomes {
    /// What became of one of the batch's records.
    pub(super) fn of(&self, place: Place) -> Result<RecordMetadata, ProduceError> {
        let (outcome, index) = match self {
            Self::Same(outcome) => (outcome, place.index),
            Self::Pieces(pieces) => {
                let piece = pieces.iter().rfind(|piece| piece.first <= place.index);
                let piece = piece.ok_or(ProduceError::Closed)?;
                (&piece.outcome, place.index - piece.first)
            }
        };
        let written = outcome.as_ref().map_err(ProduceError::clone)?;
        let offset = match written.base_offset {
            -1 => -1,
            base => base + i64::from(index),
        };
        Ok(RecordMetadata {
            topic: written.partition.topic.clone(),
            partition: written.partition.partition,
            offset,
            timestamp_ms: written.append_time_ms.unwrap_or(place.timestamp_ms),
        })
    }

    /// The first failure.
    pub(super) fn check(self) -> Result<(), ProduceError> {
        match self {
            Self::Same(outcome) => outcome.map(|_| ()),
            Self::Pieces(pieces) => {
                pieces.iter().try_for_each(|piece| piece.outcome.clone().map(|_| ()))
            }
        }
    }
}

/// Every record of a batch waits for the same.
pub(super) type BatchDone = Shared<BatchReceiver>;

/// What became of a batch; dropped without an answer means that the producer ended.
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

/// Where a record is among a producer's batches.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    /// The batch's number.
    pub(super) batch: u64,
    pub(super) index: i32,
    pub(super) timestamp_ms: i64,
}

/// A future that returns what became of one record. Dropping it changes nothing about the record.
#[derive(Debug, Clone)]
pub struct Delivery {
    pub(super) done: BatchDone,
    pub(super) place: Place,
}

impl Future for Delivery {
    type Output = Result<RecordMetadata, ProduceError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.done.poll_unpin(cx).map(|outcomes| outcomes.of(self.place))
    }
}
