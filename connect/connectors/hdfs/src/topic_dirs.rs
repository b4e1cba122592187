//! [`TopicDirs`]: `topics.dir` and `logs.dir` with the parts of a topic's name in them.

use connect_api::config::{ConfigProblem, Parsed};
use regex::Regex;

use crate::address::{AddressError, absolute};
use crate::keys::{self, non_empty};

#[derive(Debug)]
pub(crate) struct TopicDirs {
    files: String,
    logs: String,
    groups: Option<Regex>,
}

/// A topic that maps to no directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TopicError {
    #[error("the topic {topic} does not match {}", keys::TOPIC_GROUPS)]
    NoMatch { topic: String },
    #[error("the topic {topic} has no valid directory: {error}")]
    InvalidPath { topic: String, error: AddressError },
}

impl TopicDirs {
    /// `base` is the path of the URL.
    pub(crate) fn new(
        parsed: &Parsed,
        base: &str,
        topics_dir: &str,
    ) -> Result<TopicDirs, ConfigProblem> {
        let groups = non_empty(parsed, keys::TOPIC_GROUPS)
            .map(|pattern| Regex::new(&format!("^(?:{pattern})$")));
        let groups = groups
            .transpose()
            .map_err(|error| ConfigProblem::invalid(keys::TOPIC_GROUPS, error))?;
        let sample = vec!["x"; groups.as_ref().map_or(0, Regex::captures_len)];
        let validate = |key, dir: &str| match expand(dir, "x", &sample) {
            Ok(expanded) if expanded.contains("${") => {
                let reason = format!(
                    "only ${{topic}} and the groups of {} may be used in it",
                    keys::TOPIC_GROUPS
                );
                Err(ConfigProblem::invalid(key, reason))
            }
            Ok(_) => Ok(format!("{base}/{dir}")),
            Err(reason) => Err(ConfigProblem::invalid(key, reason)),
        };
        let logs = validate(keys::LOGS_DIR, parsed.text(keys::LOGS_DIR).unwrap_or_default())?;
        Ok(TopicDirs { files: validate(keys::TOPICS_DIR, topics_dir)?, logs, groups })
    }

    pub(crate) fn files(&self, topic: &str) -> Result<String, TopicError> {
        self.resolve(&self.files, topic)
    }

    pub(crate) fn logs(&self, topic: &str) -> Result<String, TopicError> {
        self.resolve(&self.logs, topic)
    }

    fn resolve(&self, dir: &str, topic: &str) -> Result<String, TopicError> {
        let groups: Vec<&str> = match self.groups.as_ref().map(|groups| groups.captures(topic)) {
            None => Vec::new(),
            Some(Some(captures)) => {
                captures.iter().map(|group| group.map_or("", |group| group.as_str())).collect()
            }
            Some(None) => {
                return Err(TopicError::NoMatch { topic: topic.to_owned() });
            }
        };
        expand(dir, topic, &groups)
            .map_err(|error| TopicError::InvalidPath { topic: topic.to_owned(), error })
    }
}

fn expand(dir: &str, topic: &str, groups: &[&str]) -> Result<String, AddressError> {
    let mut dir = dir.replace("${topic}", topic);
    for (number, text) in groups.iter().enumerate() {
        dir = dir.replace(&format!("${{{number}}}"), text);
    }
    absolute(&format!("{dir}/{topic}"))
}
