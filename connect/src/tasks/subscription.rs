//! The topics that a sink reads: those of `topics`, or those that match `topics.regex`.

use std::time::Duration;

use client::{Client, ClientError};
use connect_transforms::java::Regex;
use tokio::time::Instant;

use crate::api::config::{ConfigProblem, Parsed};
use crate::definitions::connector::{DLQ_TOPIC, TOPICS, TOPICS_REGEX};
use crate::settings::reserved::Reserved;

/// Interval and timeout for topic discovery.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Pattern {
    regex: Regex,
    reserved: Reserved,
    due: Instant,
}

/// Returns the sink's topic pattern, if any.
///
/// # Errors
/// If the sink sets both or neither of the topic keys, or would read its own dead letters.
pub(crate) fn pattern(
    config: &Parsed,
    reserved: &Reserved,
) -> Result<Option<Pattern>, ConfigProblem> {
    let topics = config.list(TOPICS);
    let regex = match (topics, config.text(TOPICS_REGEX).unwrap_or_default()) {
        ([], "") => {
            Err(ConfigProblem::invalid(TOPICS, "Must configure one of topics or topics.regex"))
        }
        ([], text) => {
            Regex::new(text).map(Some).map_err(|e| ConfigProblem::invalid(TOPICS_REGEX, e))
        }
        _ if topics.iter().any(String::is_empty) => {
            Err(ConfigProblem::invalid(TOPICS, "a topic has no name"))
        }
        (_, "") => Ok(None),
        _ => Err(ConfigProblem::invalid(TOPICS_REGEX, "set topics or topics.regex, not both")),
    }?;
    let dead_letters = config.text(DLQ_TOPIC).unwrap_or_default();
    let reads_dead_letters = match &regex {
        Some(regex) => regex.matches(dead_letters) != Ok(false),
        None => topics.iter().any(|topic| topic == dead_letters),
    };
    if reads_dead_letters && !dead_letters.is_empty() {
        let key = if regex.is_some() { TOPICS_REGEX } else { TOPICS };
        return Err(ConfigProblem {
            key: DLQ_TOPIC.to_owned(),
            message: format!(
                "The dead letter topic '{dead_letters}' may not be included in the list of topics ('{key}') \
                 consumed by the connector"
            ),
        });
    }
    Ok(regex.map(|regex| Pattern { regex, reserved: reserved.clone(), due: Instant::now() }))
}

impl Pattern {
    /// Returns the matching topics, sorted. Excludes the brokers' and the worker's internal topics.
    pub(crate) async fn topics(&self, client: &Client) -> Result<Vec<String>, ClientError> {
        let listed =
            client.admin().list_topics().await?.into_iter().filter(|topic| !topic.is_internal);
        let mut topics: Vec<String> =
            listed.map(|topic| topic.name).filter(|name| self.matches(name)).collect();
        topics.retain(|topic| self.reserved.check_read(topic).is_ok());
        topics.sort();
        Ok(topics)
    }

    fn matches(&self, topic: &str) -> bool {
        self.regex.matches(topic).unwrap_or_else(|error| {
            tracing::warn!(topic, %error, "cannot decide whether a topic matches topics.regex; it is not read");
            false
        })
    }

    /// Returns the matching topics if a refresh is due and succeeds.
    pub(super) async fn refresh_if_due(&mut self, client: &Client) -> Option<Vec<String>> {
        if Instant::now() < self.due {
            return None;
        }
        let topics = tokio::time::timeout(REFRESH_INTERVAL, self.topics(client)).await;
        self.due = Instant::now() + REFRESH_INTERVAL;
        let topics = topics.ok()?;
        topics
            .inspect_err(|error| tracing::warn!(%error, "cannot list the topics; trying again"))
            .ok()
    }
}
