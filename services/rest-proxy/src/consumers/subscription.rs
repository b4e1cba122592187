//! An instance's subscription: topics, a pattern or manually assigned partitions.

use std::time::Duration;

use client::TopicPartition;
use regex::{Regex, RegexBuilder};
use tokio::time::Instant;

use super::reader::{Reader, consumer};
use crate::error::{Code, RestError};

const PATTERN_REFRESH_INTERVAL: Duration = Duration::from_secs(5);
const MAX_PATTERN_BYTES: usize = 16 << 10;
const MAX_COMPILED_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(crate) enum SubscriptionType {
    None,
    Topics(Vec<String>),
    Pattern { pattern: Regex, topics: Vec<String>, matched_at: Option<Instant> },
    Partitions,
}

impl SubscriptionType {
    /// The pattern has to match the whole name.
    pub(crate) fn from_pattern(text: &str) -> Result<SubscriptionType, RestError> {
        if text.len() > MAX_PATTERN_BYTES {
            return Err(Code::Unprocessable
                .with(format!("topic_pattern has more than {MAX_PATTERN_BYTES} bytes")));
        }
        let pattern =
            RegexBuilder::new(&format!("^(?:{text})$")).size_limit(MAX_COMPILED_BYTES).build();
        let pattern =
            pattern.map_err(|error| Code::Unprocessable.with(format!("topic_pattern: {error}")))?;
        Ok(SubscriptionType::Pattern { pattern, topics: Vec::new(), matched_at: None })
    }
}

fn subscription_conflict() -> RestError {
    Code::IllegalState.with(
        "an instance has a subscription or assignments, not both; delete the subscription first",
    )
}

impl Reader {
    pub(crate) fn subscription(&self) -> &[String] {
        match &self.subscription_type {
            SubscriptionType::Topics(topics) | SubscriptionType::Pattern { topics, .. } => topics,
            SubscriptionType::None | SubscriptionType::Partitions => &[],
        }
    }

    pub(crate) async fn subscribe(
        &mut self,
        subscription_type: SubscriptionType,
    ) -> Result<(), RestError> {
        match (&self.subscription_type, &subscription_type) {
            (SubscriptionType::Partitions, _) => return Err(subscription_conflict()),
            (SubscriptionType::Topics(old), SubscriptionType::Topics(new)) if old == new => {
                return Ok(());
            }
            (_, SubscriptionType::Topics(topics)) if !topics.is_empty() => {
                self.consumer.subscribe(topics.clone())?;
            }
            (_, SubscriptionType::Pattern { .. }) => self.unsubscribe().await,
            _ => {
                self.unsubscribe().await;
                return Ok(());
            }
        }
        self.rewind();
        self.subscription_type = subscription_type;
        self.refresh_pattern().await.map(drop)
    }

    pub(crate) async fn assign(
        &mut self,
        partitions: Vec<TopicPartition>,
    ) -> Result<(), RestError> {
        if matches!(
            self.subscription_type,
            SubscriptionType::Topics(_) | SubscriptionType::Pattern { .. }
        ) {
            return Err(subscription_conflict());
        }
        self.maybe_auto_commit().await;
        self.rewind();
        self.subscription_type = if partitions.is_empty() {
            SubscriptionType::None
        } else {
            SubscriptionType::Partitions
        };
        self.consumer.assign(partitions);
        Ok(())
    }

    /// Leaves the group or clears the manual assignment.
    pub(crate) async fn unsubscribe(&mut self) {
        self.maybe_auto_commit().await;
        self.subscription_type = SubscriptionType::None;
        self.leave().await;
    }

    async fn leave(&mut self) {
        self.rewind();
        let new = consumer(&self.client, &self.settings);
        std::mem::replace(&mut self.consumer, new).close().await;
    }

    /// Subscribes to the topics that currently match the pattern. Returns `false` if none does.
    pub(super) async fn refresh_pattern(&mut self) -> Result<bool, RestError> {
        let (pattern, topics, matched_at) = match &mut self.subscription_type {
            SubscriptionType::Pattern { pattern, topics, matched_at } => {
                (pattern, topics, matched_at)
            }
            SubscriptionType::None => {
                return Err(
                    Code::IllegalState.with("the instance has no subscription and no assignments")
                );
            }
            _ => return Ok(true),
        };
        if matched_at.is_none_or(|at| at.elapsed() > PATTERN_REFRESH_INTERVAL) {
            let listed = self.client.admin().list_topics().await?.into_iter();
            let matching: Vec<_> = listed
                .filter(|it| !it.is_internal && pattern.is_match(&it.name))
                .map(|it| it.name)
                .collect();
            *matched_at = Some(Instant::now());
            match std::mem::replace(topics, matching.clone()) == matching {
                true => {}
                false if matching.is_empty() => self.leave().await,
                false => self.consumer.subscribe(matching)?,
            }
        }
        Ok(!self.subscription().is_empty())
    }
}
