//! Ensures that each target topic exists with enough partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::{Admin, ApiError, TopicDescription};
use protocol::ErrorCode;

use super::assignment::{Plan, Planned};
use super::settings::Settings;
use crate::POLL_WAIT;
use crate::error::{During, Failure};

/// Topics of one request.
pub(super) const CHUNK: usize = 100;
/// How long a broker may take to learn of a topic or partition that was just created.
const VISIBLE_WITHIN: Duration = Duration::from_secs(5);

/// Errors from creating or expanding target topics, by name.
type Refusals = BTreeMap<String, ApiError>;

pub(super) struct Copies<'a> {
    pub(super) settings: &'a Settings,
    pub(super) source: Admin,
    pub(super) target: Admin,
}

impl Copies<'_> {
    pub(super) fn names(&self, topics: &[String]) -> Vec<String> {
        topics.iter().map(|topic| self.settings.naming.copy_name(topic)).collect()
    }

    /// Adds the topics that can be copied to the plan, and a note for each other one. `created`
    /// gets those that had no copy.
    pub(super) async fn prepare(
        &self,
        topics: &[String],
        plan: &mut Plan,
        created: &mut BTreeSet<String>,
    ) -> Result<(), Failure> {
        for topics in topics.chunks(CHUNK) {
            let originals =
                self.source.describe_topics(topics).await.during("describe the source's topics")?;
            let names = self.names(topics);
            let describe = async || {
                self.target.describe_topics(&names).await.during("describe the target's topics")
            };
            let mut copies = describe().await?;
            let (changed, refusals) = self.create_and_grow(&originals, &copies, created).await?;
            let deadline = tokio::time::Instant::now() + VISIBLE_WITHIN;
            let is_awaited = |(original, copy): (&TopicDescription, &TopicDescription)| {
                changed.contains(&copy.name) && copy.partitions.len() < original.partitions.len()
            };
            while originals.iter().zip(&copies).any(is_awaited)
                && tokio::time::Instant::now() < deadline
            {
                tokio::time::sleep(POLL_WAIT).await;
                copies = describe().await?;
            }
            for (original, copy) in originals.iter().zip(&copies) {
                self.add(original, copy, refusals.get(&copy.name), plan);
            }
        }
        Ok(())
    }

    fn add(
        &self,
        original: &TopicDescription,
        copy: &TopicDescription,
        refusal: Option<&ApiError>,
        plan: &mut Plan,
    ) {
        let (name, all) = (&original.name, original.partitions.len());
        if let Some(error) = &original.error {
            return plan.notes.push(format!("{name} is not copied: the source returned {error}"));
        }
        let is_limited = self.settings.keeps_partitions || copy.error.is_some();
        let count = if is_limited { all.min(copy.partitions.len()) } else { all };
        if count < all {
            let error = refusal.or(copy.error.as_ref());
            let why = error.map_or_else(|| "it has too few".to_owned(), ApiError::to_string);
            plan.notes.push(format!(
                "{count} of {all} partitions of {name} are copied to {}: {why}",
                copy.name
            ));
        }
        if count > 0 {
            plan.topics.insert(
                name.clone(),
                Planned { partitions: number(count), copy_id: copy.topic_id },
            );
        }
    }

    /// Returns the names of the copies that it has changed.
    async fn create_and_grow(
        &self,
        originals: &[TopicDescription],
        copies: &[TopicDescription],
        created: &mut BTreeSet<String>,
    ) -> Result<(Vec<String>, Refusals), Failure> {
        let (mut missing, mut small) = (Vec::new(), Vec::new());
        for (original, copy) in originals.iter().zip(copies).filter(|(it, _)| it.error.is_none()) {
            let count = original.partitions.len();
            match copy.error.as_ref().map(|error| error.code) {
                Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) if self.settings.creates_topics => {
                    missing.push(original);
                }
                None if self.settings.keeps_partitions && copy.partitions.len() < count => {
                    small.push((copy.name.clone(), number(count)));
                }
                _ => {}
            }
        }
        let mut results = Vec::new();
        if !small.is_empty() {
            results = self
                .target
                .create_partitions(&small)
                .await
                .during("add partitions on the target")?;
        }
        for original in missing {
            created.insert(original.name.clone());
            results.push((
                self.settings.naming.copy_name(&original.name),
                self.create(original).await?,
            ));
        }
        let changed =
            results.iter().filter(|(_, it)| it.is_ok()).map(|(name, _)| name.clone()).collect();
        Ok((
            changed,
            results.into_iter().filter_map(|(name, it)| Some((name, it.err()?))).collect(),
        ))
    }
}

pub(super) fn number(partitions: usize) -> i32 {
    i32::try_from(partitions).unwrap_or(i32::MAX)
}
