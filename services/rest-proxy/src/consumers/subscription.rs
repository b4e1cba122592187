//! An instance's subscription: topics, a pattern or manually assigned partitions.

use std::time::Duration;

use client::TopicPartition;
use regex::{Regex, RegexBuilder};
use tokio::time::Instant;

use super::reader::{Reader, consumer};
use crate::error::{Code, Refusal};

const PATTERN_INTERVAL: Duration = Duration::from_secs(5);
const MAX_PATTERN_BYTES: usize = 16 << 10;
const MAX_COMPILED_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(crate) enum Interest {
    None,
    Topics(Vec<String>),
    Pattern { pattern: Regex, topics: Vec<String>, matched: Option<Instant> },
    Partitions,
}

impl Interest {
    /// The pattern has to match the whole name.
    pub(crate) fn of_pattern(text: &str) -> Result<Interest, Refusal> {
        if text.len() > MAX_PATTERN_BYTES {
            return Err(Code::Unprocessable
                .with(format!("topic_pattern has more than {MAX_PATTERN_BYTES} bytes")));
        }
        let pattern =
            RegexBuilder::new(&format!("^(?:{text})$")).size_limit(MAX_COMPILED_BYTES).build();
        let pattern =
            pattern.map_err(|why| Code::Unprocessable.with(format!("topic_pattern: {why}")))?;
        Ok(Interest::Pattern { pattern, topics: Vec::new(), matched: None })
    }
}

fn exclusive() -> Refusal {
    Code::IllegalState.with(
        "an instance has a subscription or assignments, not both; delete the subscription first",
    )
}

impl Reader {
    pub(crate) fn subscription(&self) -> &[String] {
        match &self.interest {
            Interest::Topics(topics) | Interest::Pattern { topics, .. } => topics,
            Interest::None | Interest::Partitions => &[],
        }
    }

    pub(crate) async fn subscribe(&mut self, interest: Interest) -> Result<(), Refusal> {
        match (&self.interest, &interest) {
            (Interest::Partitions, _) => return Err(exclusive()),
            (Interest::Topics(old), Interest::Topics(new)) if old == new => return Ok(()),
            (_, Interest::Topics(topics)) if !topics.is_empty() => {
                self.consumer.subscribe(topics.clone())?;
            }
            (_, Interest::Pattern { .. }) => self.unsubscribe().await,
            _ => {
                self.unsubscribe().await;
                return Ok(());
            }
        }
        self.rewind();
        self.interest = interest;
        self.follow_interest().await.map(drop)
    }

    pub(crate) async fn assign(&mut self, partitions: Vec<TopicPartition>) -> Result<(), Refusal> {
        if matches!(self.interest, Interest::Topics(_) | Interest::Pattern { .. }) {
            return Err(exclusive());
        }
        self.commit_if_automatic().await;
        self.rewind();
        self.interest = if partitions.is_empty() { Interest::None } else { Interest::Partitions };
        self.consumer.assign(partitions);
        Ok(())
    }

    /// Leaves the group or clears the manual assignment.
    pub(crate) async fn unsubscribe(&mut self) {
        self.commit_if_automatic().await;
        self.interest = Interest::None;
        self.leave().await;
    }

    async fn leave(&mut self) {
        self.rewind();
        let new = consumer(&self.client, &self.settings);
        std::mem::replace(&mut self.consumer, new).close().await;
    }

    /// Subscribes to the topics that match a pattern now. False while none does.
    pub(super) async fn follow_interest(&mut self) -> Result<bool, Refusal> {
        let (pattern, topics, matched) = match &mut self.interest {
            Interest::Pattern { pattern, topics, matched } => (pattern, topics, matched),
            Interest::None => {
                return Err(
                    Code::IllegalState.with("the instance has no subscription and no assignments")
                );
            }
            _ => return Ok(true),
        };
        if matched.is_none_or(|at| at.elapsed() > PATTERN_INTERVAL) {
            let listed = self.client.admin().list_topics().await?.into_iter();
            let now: Vec<_> = listed
                .filter(|it| !it.is_internal && pattern.is_match(&it.name))
                .map(|it| it.name)
                .collect();
            *matched = Some(Instant::now());
            match std::mem::replace(topics, now.clone()) == now {
                true => {}
                false if now.is_empty() => self.leave().await,
                false => self.consumer.subscribe(now)?,
            }
        }
        Ok(!self.subscription().is_empty())
    }
}
