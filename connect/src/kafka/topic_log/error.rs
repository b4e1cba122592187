//! [`StoreError`].

use client::{ApiError, ClientError, ConsumeError, ProduceError};
use protocol::ErrorCode;

/// An error accessing an internal topic.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("cannot create the topic {topic}: {error}")]
    Create { topic: String, error: ApiError },
    #[error(
        "the topic {topic} must have cleanup.policy=compact and has {policy}: what the worker keeps there would be lost"
    )]
    NotCompacted { topic: String, policy: String },
    #[error("the topic {0} does not exist")]
    NoTopic(String),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("cannot read {topic}: {source}")]
    Consume { topic: String, source: ConsumeError },
    #[error("cannot write to {topic}: {source}")]
    Produce { topic: String, source: ProduceError },
    #[error("{0} was not read to its end in time")]
    Timeout(String),
}

impl StoreError {
    /// A log without a topic could not save records on the disk.
    pub(super) fn save_failed(error: &std::io::Error) -> StoreError {
        Self::with_code(ErrorCode::KAFKA_STORAGE_ERROR, error.to_string())
    }

    pub(super) fn multiple_partitions(topic: &str, partitions: usize) -> StoreError {
        let message = format!(
            "the topic {topic}, which config.storage.topic names, must have a single partition so that every worker reads the \
             configurations in the same order, and has {partitions}"
        );
        Self::with_code(ErrorCode::INVALID_PARTITIONS, message)
    }

    /// Wraps a Kafka error code and cause. Callers match this enum exhaustively, so it cannot gain
    /// variants.
    fn with_code(code: ErrorCode, message: String) -> StoreError {
        Self::Client(ApiError { code, message: Some(message) }.into())
    }

    /// Returns whether topic creation may succeed later, such as when brokers return.
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Self::Create { error, .. } => error.code.is_retriable(),
            Self::Client(error) => error.is_retriable(),
            _ => false,
        }
    }
}
