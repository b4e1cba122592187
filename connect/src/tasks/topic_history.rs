//! Looks up which of a source task's topics have had records.

use client::{Client, ClientError, OffsetSpec, TopicPartition};
use futures_util::future::BoxFuture;
use protocol::ErrorCode;

use crate::api::{ConnectError, TopicHistory};

/// Uses the identity of the task's producer. The permission to write a topic includes these requests.
#[derive(Debug)]
pub(super) struct EndOffsets(pub(super) Client);

impl EndOffsets {
    async fn find_written(&self, topics: &[String]) -> Result<Vec<String>, ClientError> {
        let admin = self.0.admin();
        let mut ends = Vec::new();
        for topic in admin.describe_topics(topics).await? {
            if let Some(error) = topic.error
                && !is_absent(error.code)
            {
                return Err(error.into());
            }
            for partition in &topic.partitions {
                let partition = TopicPartition::new(topic.name.clone(), partition.id);
                ends.push((partition, OffsetSpec::Latest));
            }
        }
        let mut written = Vec::new();
        for (partition, end) in admin.list_offsets(&ends).await {
            if end?.offset > 0 {
                written.push(partition.topic.to_string());
            }
        }
        written.dedup();
        Ok(written)
    }
}

/// A transformation can route the records elsewhere, so these errors do not prevent writing.
fn is_absent(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::INVALID_TOPIC_EXCEPTION
    )
}

impl TopicHistory for EndOffsets {
    fn written<'a>(
        &'a self,
        topics: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<String>, ConnectError>> {
        Box::pin(async move {
            self.find_written(topics).await.map_err(|error| {
                ConnectError::retriable(format!("cannot read the topics' end offsets: {error}"))
            })
        })
    }
}
