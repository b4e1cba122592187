//! [`StoreError`].

use client::{ApiError, ClientError, ConsumeError, ProduceError};

/// Why an internal topic cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("cannot make the topic {topic}: {error}")]
    Create { topic: String, error: ApiError },
    #[error(
        "the topic {topic} must have cleanup.policy=compact and has {policy}: what the worker keeps there would be lost"
    )]
    NotCompacted { topic: String, policy: String },
    #[error(
        "the topic {topic}, which config.storage.topic names, must have a single partition so that every worker reads the \
         configurations in the same order, and has {partitions}"
    )]
    SeveralPartitions { topic: String, partitions: usize },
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
    /// Of a log that has no topic.
    #[error(transparent)]
    Save(std::io::Error),
}

impl StoreError {
    /// Whether making a topic may go well later, for example when its brokers are there again.
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Self::Create { error, .. } => error.code.is_retriable(),
            Self::Client(error) => error.is_retriable(),
            _ => false,
        }
    }
}
