//! Creates the copy of one topic.

use std::collections::BTreeMap;

use client::{ApiError, NewTopic, TopicDescription};
use protocol::ErrorCode;

use super::copies::{Copies, number};
use crate::error::{During, Failure};

impl Copies<'_> {
    /// A copy is never made without knowing its configs: the target's retention could delete what
    /// the source keeps.
    pub(super) async fn create(
        &self,
        original: &TopicDescription,
    ) -> Result<Result<(), ApiError>, Failure> {
        let name = std::slice::from_ref(&original.name);
        let described = self
            .source
            .describe_topic_configs(name)
            .await
            .during("read the configs of the source's topics")?;
        let wanted = match described.into_iter().next().map(|(_, entries)| entries).transpose() {
            Ok(entries) => self.settings.configs.wanted(&entries.unwrap_or_default()),
            Err(error) => {
                let message = Some("the source does not show the topic's configs".to_owned());
                return Ok(Err(ApiError { message, ..error }));
            }
        };
        let topic = NewTopic {
            name: self.settings.naming.copy_name(&original.name),
            partitions: number(original.partitions.len()),
            replication_factor: self.settings.replicas,
            configs: wanted,
        };
        let result = self.create_one(topic.clone()).await?;
        if !result.as_ref().is_err_and(|error| error.code == ErrorCode::INVALID_CONFIG) {
            return Ok(result);
        }
        // It then gets those of its configs that the target takes, one by one.
        self.create_one(NewTopic { configs: BTreeMap::new(), ..topic }).await
    }

    async fn create_one(&self, topic: NewTopic) -> Result<Result<(), ApiError>, Failure> {
        let action = format!("create the topic {} on the target", topic.name);
        Ok(match self.target.create_topics(vec![topic]).await.during(action)?.pop() {
            Some((_, Err(error))) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => Err(error),
            _ => Ok(()),
        })
    }
}
