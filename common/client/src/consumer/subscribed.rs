//! The topics that a consumer subscribes to, where its group's coordinator assigns their partitions.
//!
//! The coordinator makes no topics. So the consumer asks for their metadata, as Kafka's consumers do, which has the brokers make those that
//! are missing. What is written to a topic that is younger than the subscription comes after the consumer's beginning.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use protocol::{ErrorCode, Str, Uuid};

use super::Shared;
use crate::ClientError;
use crate::cluster::TopicResults;

#[derive(Debug, Default)]
pub(super) struct SubscribedTopics {
    /// The id that each topic had when it was subscribed to; zero: it did not exist. Those that were not looked up yet are missing.
    ids: BTreeMap<Str, Uuid>,
    /// When all of them were last found; `None`: they are to be looked up at the next opportunity.
    found: Option<Instant>,
}

impl SubscribedTopics {
    /// The consumer subscribes to these topics from now on.
    pub(super) fn set(&mut self, topics: &[Str]) {
        self.ids.retain(|topic, _| topics.contains(topic));
        self.found = None;
    }

    fn is_due(&self, max_age: Duration) -> bool {
        self.found.is_none_or(|at| at.elapsed() > max_age)
    }

    /// Takes an answer about the topics. Returns those that do not exist.
    fn take(&mut self, results: &TopicResults) -> Vec<Str> {
        let mut missing = Vec::new();
        for (topic, result) in results {
            let id = match result {
                Ok(metadata) => metadata.id,
                Err(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                    missing.push(topic.clone());
                    Uuid::ZERO
                }
                // There may be one: it has no leader now, or the consumer may not see it.
                Err(_) => continue,
            };
            self.ids.entry(topic.clone()).or_insert(id);
        }
        self.found = missing.is_empty().then(Instant::now);
        missing
    }

    /// Whether the topic with this id was made after the consumer had subscribed to its name.
    pub(super) fn is_younger(&self, topic: &Str, id: Uuid) -> bool {
        !id.is_zero() && self.ids.get(topic).is_some_and(|first| *first != id)
    }
}

impl Shared {
    /// Looks the subscribed topics up when that is due, and has the brokers make those that are missing, if they do so.
    pub(super) async fn look_up_subscribed(&self) {
        let topics = {
            let state = self.state.lock();
            let is_due = state.subscribed.is_due(self.client.config().metadata_max_age());
            if self.is_classic || !is_due { Vec::new() } else { state.subscription.clone() }
        };
        if topics.is_empty() {
            return;
        }
        if let Err(error) = self.find_or_make(&topics).await {
            tracing::debug!(%error, "the subscribed topics cannot be looked up");
        }
    }

    async fn find_or_make(&self, topics: &[Str]) -> Result<(), ClientError> {
        // Only a request that makes none tells which ones are missing.
        let found = self.client.fetch_metadata(Some(topics), false).await?;
        let missing = {
            let mut state = self.state.lock();
            if state.subscription != topics {
                return Ok(());
            }
            state.subscribed.take(&found)
        };
        if !missing.is_empty() {
            self.client.fetch_metadata(Some(&missing), true).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{ApiError, TopicMetadata};

    fn answer(name: &'static str, id: Result<u8, ErrorCode>) -> TopicResults {
        let name = Str::from_static(name);
        let metadata = |id| TopicMetadata {
            name: name.clone(),
            id: Uuid([id; 16]),
            internal: false,
            partitions: Vec::new(),
        };
        let result = id.map(|id| Arc::new(metadata(id))).map_err(ApiError::new);
        vec![(name, result)]
    }

    #[test]
    fn a_topic_is_compared_with_the_one_that_was_subscribed_to() {
        let missing = Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        let (a, b) = (Str::from_static("a"), Str::from_static("b"));
        let mut topics = SubscribedTopics::default();
        topics.set(&[a.clone(), b.clone()]);
        assert!(topics.is_due(Duration::MAX));
        assert!(!topics.is_younger(&a, Uuid([1; 16])), "it was not looked up yet");
        assert_eq!(topics.take(&answer("a", missing)), ["a"]);
        assert!(topics.is_due(Duration::MAX), "it is still missing");
        assert!(topics.take(&answer("a", Ok(1))).is_empty());
        assert!(!topics.is_due(Duration::MAX));
        assert!(topics.is_younger(&a, Uuid([1; 16])));

        topics.take(&answer("b", Err(ErrorCode::LEADER_NOT_AVAILABLE)));
        topics.take(&answer("b", Ok(2)));
        assert!(!topics.is_younger(&b, Uuid([2; 16])));
        assert!(topics.is_younger(&b, Uuid([3; 16])), "it was recreated");
        assert!(!topics.is_younger(&b, Uuid::ZERO), "its id is not known");
        topics.set(std::slice::from_ref(&b));
        topics.set(&[a.clone(), b]);
        assert!(!topics.is_younger(&a, Uuid([1; 16])), "this is another subscription");
    }
}
